import {expect} from 'chai';
import {Locker} from 'holdfast';

import {MemoryNodes, type Process} from '../../support/memory-nodes.js';
import {releaseToUncounted} from '../../acquire/support/passed-over.js';
import {built, dataCompatibleReleases} from './support/releases.js';

for (const release of dataCompatibleReleases) {
  describe(`a waiter whose subscription Redis does not count, beside ${release.commit.slice(0, 7)}`, function () {
    this.timeout(300_000);

    const old = built(release);
    const memory = new MemoryNodes();
    const start = (Version: typeof Locker): Process =>
      memory.start({}, memory.all.slice(0, 1), Version);

    it('holds only a lock that Redis has if the releasing process is old', async () => {
      const [holder, waiter] = [start(old.version.Locker), start(Locker)];
      const {believed, stored} = await releaseToUncounted(memory, holder, waiter);

      expect(stored).to.equal(believed);
    });

    it('holds only a lock that Redis has if the waiting process is old', async () => {
      const [holder, waiter] = [start(Locker), start(old.version.Locker)];
      const {believed, stored} = await releaseToUncounted(memory, holder, waiter);

      expect(stored).to.equal(believed);
    });
  });
}
