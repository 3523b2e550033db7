// For `node --import`: makes the mistake that the environment variable `MISTAKE` names.
import {register} from 'node:module';

import {MISTAKES} from './mistakes.js';

const data = MISTAKES[process.env['MISTAKE'] ?? '']?.changes ?? [];
register('../../support/change-library.js', import.meta.url, {data});
// Mocha would load the library with `require`, which does not use the hook.
await import('holdfast');
await import('holdfast/election');
