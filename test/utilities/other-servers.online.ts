import {installed} from '../support/servers/find-redis.js';
import {testEdgeCases} from './support/edges.js';
import {onServer} from './support/servers.js';
import {testExamples} from './support/example-tests.js';

for (const spec of ['redis-server=6.2', 'redis-server=8', 'valkey-server=9']) {
  describe(`the utilities on ${spec}`, function () {
    // The first test may have to download the server.
    this.timeout(120_000);

    describe('in their examples', () => onServer(testExamples, () => installed(spec)));
    describe('in edge cases', () => onServer(testEdgeCases, () => installed(spec)));
  });
}
