import {Dice} from '../../support/dice.js';

/**
 * The assumptions of docs/reference/guarantees.md that hold. `kept`: all of them. `forgetting`: nodes lose keys, or restart without data or
 * with older data. `stepping`: the clocks of nodes change.
 */
export type Kind = 'kept' | 'forgetting' | 'stepping';

/** The parameters of a run, which depend only on the seed. */
export interface Plan {
  readonly seed: number;
  readonly kind: Kind;
  readonly nodes: number;
  readonly processes: number;
  readonly tasks: number;
  readonly resources: number;
  /** The share of sections in shared mode. */
  readonly sharedRate: number;
  /** The permits of each semaphore; 0 when sections hold locks. */
  readonly permits: number;
  /** The share of sections that steal their lock. */
  readonly stealRate: number;
  readonly ttlMs: number;
  /** @defaultValue that of the library */
  readonly nodeTimeoutMs: number | undefined;
  /** Whether sections are as short as possible. */
  readonly isHasty: boolean;
  /** How long new sections are started and faults are injected. */
  readonly activeMs: number;
  /** The mean time between two faults. */
  readonly faultEveryMs: number;
  /** The share of restarts with older data instead of none. */
  readonly rollBackRate: number;
  /** Whether the clock of such a node is set back too, which breaks the order of fencing tokens. */
  readonly isSetBack: boolean;
  /** Whether deleted locks are the only fault. */
  readonly isCalm: boolean;
  /** The delays and faults of messages while the network is not disturbed. */
  readonly delayMs: readonly [number, number];
  readonly duplicateRate: number;
  readonly isUnordered: boolean;
}

/** Parameters that are not random. */
export type PlanOptions = Partial<Omit<Plan, 'seed'>>;

export function planOf(seed: number, options: PlanOptions = {}): Plan {
  const dice = new Dice(seed);
  const chance = dice.random();
  return {
    seed,
    kind: chance < 0.6 ? 'kept' : chance < 0.85 ? 'forgetting' : 'stepping',
    nodes: dice.pick([1, 3, 3, 3, 5]),
    processes: dice.whole(2, 4),
    tasks: dice.pick([1, 1, 2]),
    resources: dice.pick([1, 1, 1, 2]),
    sharedRate: dice.pick([0, 0.3, 0.7]),
    ttlMs: dice.pick([250, 400, 800]),
    activeMs: dice.pick([500, 1000, 2000]),
    faultEveryMs: dice.pick([60, 150, 400]),
    delayMs: dice.pick([
      [0, 1],
      [0, 3],
      [1, 10],
    ]),
    permits: dice.pick([0, 0, 0, 1, 2, 3]),
    rollBackRate: 0.5,
    isSetBack: false,
    isCalm: false,
    isHasty: false,
    nodeTimeoutMs: undefined,
    duplicateRate: 0,
    isUnordered: false,
    stealRate: dice.pick([0, 0, 0, 0.1]),
    ...options,
  };
}
