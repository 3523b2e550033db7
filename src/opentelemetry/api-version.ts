import {createNoopMeter} from '@opentelemetry/api';

/** @throws {Error} if the application's `@opentelemetry/api` is too old. */
export function checkApiVersion(): void {
  // The package does not export its version. `createNoopMeter` came in 1.3, `createGauge` in 1.9.
  if (typeof createNoopMeter === 'function' && 'createGauge' in createNoopMeter()) return;
  throw new Error(
    'holdfast/opentelemetry needs @opentelemetry/api 1.9 or later, but an earlier version is installed. Upgrade it together with your other @opentelemetry packages, which may accept only the earlier version',
  );
}
