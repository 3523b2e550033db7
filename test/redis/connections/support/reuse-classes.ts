import type * as redis from 'redis';

interface ClassOptions {
  readonly RESP?: number;
  readonly modules?: object;
}

/** The base class of all ordinary clients of the package redis. */
interface BaseClass {
  factory: (options?: ClassOptions) => unknown;
}

/**
 * The package redis builds a class with all commands for each new client, which blocks the event
 * loop for 60 ms, and a Sentinel client creates a client at each scan. Dozens of cells would starve
 * each other. So equal classes are built only once, until the result is disposed of.
 */
export function reuseClasses({createClient}: Pick<typeof redis, 'createClient'>): Disposable {
  const base = Object.getPrototypeOf(createClient().constructor) as BaseClass;
  const {factory} = base;
  const built = new Map<string, unknown>();
  base.factory = (options = {}) => {
    const key = JSON.stringify([options.RESP, Object.keys(options.modules ?? {})]);
    if (!built.has(key)) built.set(key, factory.call(base, options));
    return built.get(key);
  };
  return {[Symbol.dispose]: () => void (base.factory = factory)};
}
