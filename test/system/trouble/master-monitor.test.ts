// A pause after a failover counts from the first identification of the new master. So a locker that
// wants no lock still identifies its masters: when its client has connected, or else every few
// seconds.

import {expect} from 'chai';
import {Locker} from '../../../src/index.ts';
import {Machine, VirtualClock} from '../../../src/testing/index.ts';

import {slotOf} from '../../support/slot-of.ts';
import {VirtualClient, type VirtualNode} from '../../support/virtual/virtual-client.ts';
import {VirtualServer} from '../../support/virtual/virtual-server.ts';

const CLIENTS: Readonly<Record<string, Partial<VirtualNode> & {readonly count: number}>> = {
  'that says when it has connected': {count: 1},
  'that does not say when it has connected': {count: 1, hidesConnecting: true},
  'of a Cluster': {count: 3, indexOf: (key) => slotOf(key) % 3},
};

/** Longer than a pause and the time until a quiet locker identifies a new master. */
const QUIET_MS = 25_000;

for (const [kind, {count, ...node}] of Object.entries(CLIENTS)) {
  describe(`a quiet locker with a client ${kind}`, () => {
    let clock: VirtualClock;
    let servers: readonly VirtualServer[];
    let client: VirtualClient;
    let locker: Locker;
    let replies: number;

    const failOver = (): void => servers.forEach((server) => server.promoteReplica());

    async function waitMsOf(caller: Locker): Promise<number> {
      const startedAt = clock.monotonic();
      return (await clock.until(caller.using('a', () => clock.monotonic()))) - startedAt;
    }

    beforeEach(async () => {
      clock = new VirtualClock().install();
      servers = Array.from({length: count}, () => new VirtualServer(clock));
      replies = 0;
      const onReply = (): void => void (replies += 1);
      const host = {clock, machine: new Machine(clock), random: () => 0.5, onReply};
      client = new VirtualClient(host, {servers, ...node});
      await clock.advance(100);
      locker = new Locker(client);
      // A locker identifies a master of a Cluster only when it first uses that master.
      if (count > 1) await waitMsOf(locker);
      await clock.advance(100);
    });

    afterEach(() => clock[Symbol.dispose]());

    it('pauses after a failover to an empty replica', async () => {
      failOver();

      expect(await waitMsOf(locker)).to.be.within(10_000, 11_000);
    });

    it('does not pay for a failover that is long past', async () => {
      failOver();
      await clock.advance(QUIET_MS);

      expect(await waitMsOf(locker)).to.be.below(100);
    });

    it('monitors the masters in place of a locker of the same client that has closed', async () => {
      const second = new Locker(client);
      await clock.until(locker.close());
      await clock.advance(2000);
      await waitMsOf(second);
      failOver();
      await clock.advance(QUIET_MS);

      expect(await waitMsOf(second)).to.be.below(100);
    });

    it('asks a silent server less and less often, because the client keeps each request', async () => {
      const send = client.send.bind(client);
      let sent = 0;
      client.send = (command, args) => ((sent += 1), send(command, args));
      for (const server of servers) server.hang();

      await clock.advance(600_000);

      expect(sent).to.be.below(20);
    });

    it('sends nothing and has no timer after `close`', async () => {
      await clock.until(locker.close());
      await clock.advance(100);
      replies = 0;
      failOver();
      await clock.advance(QUIET_MS);

      expect({replies, timers: clock.pendingCount}).to.deep.equal({replies: 0, timers: 0});
    });
  });
}
