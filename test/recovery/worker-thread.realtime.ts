import {expect} from 'chai';

import {libraryOf} from '../support/clients/clients.js';
import {concurrentTests} from '../support/concurrent-tests.js';
import {keyOf} from '../support/nodes.js';
import {FORGETFUL} from '../support/servers/forgetful.js';
import {call} from '../support/servers/group.js';
import {until} from '../support/until.js';
import {NAME, startBlockedHolder} from './support/other-holders.js';
import {RealScene} from './support/real-scene.js';

const CASES = {
  'has not reached Redis before the restart': {isKeptOut: true, changesOption: false},
  'has just got new connections': {isKeptOut: false, changesOption: true},
  'has got new connections, and has never reached Redis': {isKeptOut: true, changesOption: true},
};

describe('the worker thread of a blocked process, when Redis restarts without its data', () => {
  const together = concurrentTests();

  for (const [circumstance, {isKeptOut, changesOption}] of Object.entries(CASES)) {
    together(`puts its lock back and begins the pause if it ${circumstance}`, async () => {
      const setup = await FORGETFUL['one server without a snapshot']();
      await using scene = new RealScene(setup, libraryOf('ioredis 6'));
      // The main thread takes the only connection. The restart lifts the limit.
      if (isKeptOut) await call(setup.master, 'CONFIG', 'SET', 'maxclients', '1');
      using holder = await startBlockedHolder(scene, {changesOption});

      await scene.replaceMaster();

      await until(async () => (await call(setup.master, 'EXISTS', keyOf(NAME))) === 1);
      await scene.expectPause(await scene.newLocker());
      expect(await holder.finish()).to.equal(true);
    });
  }
});
