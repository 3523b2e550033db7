// Translates between the data of ioredis-mock and the entries of a keyspace. The mock stores:
//
//   string       a string or a Buffer; in its option `data` also a number
//   list         an array
//   set          a Set
//   sorted set   a Map from each member to {value: member, score}
//   hash         a plain object
//
// A command changes its entries in place. So each key is read from the mock when a command first
// uses it, and is written back when the command has ended.

import {isDeepStrictEqual} from 'node:util';

import {toBytes, toText} from '../memory/bytes.ts';
import {isEmpty, MIN_TIME_MS, SortedSet} from '../memory/keyspace.ts';
import type {Entries, Entry, Value} from '../memory/keyspace.ts';

/** What is used of an instance of ioredis-mock. `data` and `expires` add its `keyPrefix` to keys. */
export interface IoredisMock {
  readonly data: Store<unknown> & {
    has(key: string): boolean;
    /** Returns the keys that have the `keyPrefix`, including that prefix. */
    keys(): string[];
  };
  /** When keys expire, by `Date.now`. */
  readonly expires: Store<number>;
  readonly channels: object;
  readonly options: {readonly keyPrefix?: string};
}

interface Store<T> {
  get(key: string): T | undefined;
  set(key: string, value: T): void;
  delete(key: string): void;
}

/** A mock outlives tests, each of which can set a fake date that is too early for the scripts. */
const clockOffsetMs = (): number => (Date.now() < MIN_TIME_MS ? MIN_TIME_MS : 0);

/** The clock of a node whose entries are `MockEntries`. */
export const mockClock = {wall: (): number => Date.now() + clockOffsetMs()};

export class MockEntries implements Entries {
  #mock: IoredisMock;
  /** The keys that the running command has used. A missing or deleted key has no entry. */
  readonly #used = new Map<string, Entry | undefined>();

  constructor(mock: IoredisMock) {
    this.#mock = mock;
  }

  /** Chooses the mock for the next command. Mocks that share their data can differ in `keyPrefix`. */
  use(mock: IoredisMock): void {
    this.#mock = mock;
  }

  get(key: string): Entry | undefined {
    return this.#used.getOrInsertComputed(key, () => this.#read(toText(key)));
  }

  set(key: string, entry: Entry): void {
    this.#used.set(key, entry);
  }

  delete(key: string): boolean {
    const existed = this.get(key) !== undefined;
    this.#used.set(key, undefined);
    return existed;
  }

  keys(): Iterable<string> {
    const {data, options} = this.#mock;
    const stored = data.keys().map((key) => toBytes(key.slice(options.keyPrefix?.length)));
    return new Set([...stored, ...this.#used.keys()]);
  }

  clear(): void {
    for (const key of this.keys()) this.delete(key);
  }

  save(): void {
    const used = [...this.#used];
    this.#used.clear();
    for (const [bytes, entry] of used) {
      const key = toText(bytes);
      const kept = entry === undefined || isEmpty(entry.value) ? undefined : entry;
      // Writing a key that was only read would abort the application's `WATCH` of that key.
      if (!isDeepStrictEqual(kept, this.#read(key))) this.#write(key, kept);
    }
  }

  #read(key: string): Entry | undefined {
    const {data, expires} = this.#mock;
    if (!data.has(key)) return undefined;
    const expiresAt = (expires.get(key) ?? Infinity) + clockOffsetMs();
    return {value: fromMock(data.get(key)), expiresAt};
  }

  #write(key: string, entry: Entry | undefined): void {
    const {data, expires} = this.#mock;
    data.delete(key);
    if (entry === undefined) return;
    data.set(key, toMock(entry.value));
    if (entry.expiresAt !== Infinity) expires.set(key, entry.expiresAt - clockOffsetMs());
  }
}

const bytesOf = (stored: unknown): string =>
  Buffer.isBuffer(stored) ? stored.toString('latin1') : toBytes(String(stored));

function fromMock(stored: unknown): Value {
  if (typeof stored !== 'object' || stored === null || Buffer.isBuffer(stored)) {
    return bytesOf(stored);
  }
  if (Array.isArray(stored)) return stored.map(bytesOf);
  if (stored instanceof Set) return new Set(stored.values().map(bytesOf));
  if (stored instanceof Map) {
    const sortedSet = new SortedSet();
    for (const [member, {score}] of stored) sortedSet.scores.set(bytesOf(member), Number(score));
    return sortedSet;
  }
  return new Map(Object.entries(stored).map(([field, text]) => [toBytes(field), bytesOf(text)]));
}

function toMock(value: Value): unknown {
  if (typeof value === 'string') return toText(value);
  if (Array.isArray(value)) return value.map(toText);
  if (value instanceof Set) return new Set(value.values().map(toText));
  if (value instanceof SortedSet) {
    const members = value.inOrder().map(([member, score]) => ({value: toText(member), score}));
    return new Map(members.map((member) => [member.value, member]));
  }
  return Object.fromEntries(value.entries().map(([field, text]) => [toText(field), toText(text)]));
}
