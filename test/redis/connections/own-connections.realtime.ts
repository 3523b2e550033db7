// A sample of own-connections.slow.ts.
import {describeOwnConnections} from './support/own-connections.js';

describe('the connections that holdfast opens', () => {
  describeOwnConnections(
    ({column, form, row}) =>
      /silent client|replicas/.test(column) && form.title === 'iovalkey' && /TLS/.test(row),
  );
});
