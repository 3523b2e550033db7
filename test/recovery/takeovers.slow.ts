import {BEHIND_TWEMPROXY} from './support/behind-twemproxy.js';
import {SETUPS, testCells} from './support/table.js';

describe('after a takeover, on every setup and with every client', function () {
  this.timeout(180_000);

  // The cells run together, so the option `-g` of mocha would not keep any from running.
  testCells([...SETUPS, BEHIND_TWEMPROXY], (cell) =>
    new RegExp(process.env['CELLS'] ?? '').test(cell),
  );
});
