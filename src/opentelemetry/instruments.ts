import type {
  Attributes,
  Counter,
  Histogram,
  Meter,
  ObservableGauge,
  UpDownCounter,
} from '@opentelemetry/api';

// The durations are in seconds, and the default buckets of a histogram suit milliseconds.
const explicitBucketBoundaries = [
  0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60,
];

/** The metrics of locks and rate limits. */
export interface Instruments {
  readonly held: UpDownCounter;
  readonly oldest: ObservableGauge;
  readonly waiting: UpDownCounter;
  readonly wait: Histogram;
  readonly hold: Histogram;
  readonly acquired: Counter;
  readonly failed: Counter;
  readonly lost: Counter;
  readonly skipped: Counter;
  readonly recoveryPauses: Counter;
  readonly rateLimitWaiting: UpDownCounter;
  readonly rateLimitWait: Histogram;
  readonly rateLimitStarted: Counter;
  readonly rateLimitFailed: Counter;
  readonly rateLimitRefused: Counter;
}

/** Adds 1 to a counter, and returns a function that subtracts it again. */
export function countOne(counter: UpDownCounter, attributes: Attributes): () => void {
  counter.add(1, attributes);
  return () => counter.add(-1, attributes);
}

export function createInstruments(meter: Meter): Instruments {
  const duration = (name: string, description: string): Histogram =>
    meter.createHistogram(name, {description, unit: 's', advice: {explicitBucketBoundaries}});
  const counter = (name: string, description: string, unit = '{lock}'): Counter =>
    meter.createCounter(name, {description, unit});
  const gauge = (name: string, description: string, unit: string): UpDownCounter =>
    meter.createUpDownCounter(name, {description, unit});
  return {
    held: gauge('holdfast.held', 'Locks that are held now', '{lock}'),
    oldest: meter.createObservableGauge('holdfast.hold.oldest', {
      description: 'The age of the oldest lock that is held now',
      unit: 's',
    }),
    waiting: gauge('holdfast.waiting', 'Callers that wait for a lock now', '{call}'),
    wait: duration('holdfast.wait.duration', 'How long callers waited for a lock'),
    hold: duration('holdfast.hold.duration', 'How long locks were held'),
    acquired: counter('holdfast.acquired', 'Locks that were acquired'),
    failed: counter('holdfast.failed', 'Locks that could not be acquired'),
    lost: counter('holdfast.lost', 'Locks that were lost'),
    skipped: counter('holdfast.skipped', 'Sections that found their lock busy', '{call}'),
    recoveryPauses: counter(
      'holdfast.recovery.pauses',
      'Pauses in which Redis has granted no lock, because it may have lost some',
      '{pause}',
    ),
    rateLimitWaiting: gauge(
      'holdfast.rate_limit.waiting',
      'Callers that wait for a rate limit now',
      '{call}',
    ),
    rateLimitWait: duration(
      'holdfast.rate_limit.duration',
      'How long calls waited for their start',
    ),
    rateLimitStarted: counter(
      'holdfast.rate_limit.started',
      'Calls that a rate limit has let start',
      '{call}',
    ),
    rateLimitFailed: counter(
      'holdfast.rate_limit.failed',
      'Calls whose wait for a rate limit ended with an error',
      '{call}',
    ),
    rateLimitRefused: counter(
      'holdfast.rate_limit.refused',
      'Calls that did not wait, and that a rate limit has refused',
      '{call}',
    ),
  };
}
