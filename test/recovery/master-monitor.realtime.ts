import {expect} from 'chai';
import {Locker, type SupportedClient} from '../../src/index.ts';
import {AsyncLocalStorage, createHook} from 'node:async_hooks';

import {connectingTo} from '../support/clients/clients.ts';
import {closing} from '../support/clients/closing.ts';
import {places, type Place} from '../support/clients/place.ts';
import {call} from '../support/servers/group.ts';
import {sweepOfClients} from '../support/sweeps.ts';
import {until} from '../support/until.ts';

/**
 * Notes the timers that the master monitors of the calling test set from now on. The same process
 * can still have lockers of earlier tests.
 */
function watchTimers(): Disposable & {readonly pending: () => readonly NodeJS.Timeout[]} {
  const isOwn = new AsyncLocalStorage<true>();
  isOwn.enterWith(true);
  const timers: NodeJS.Timeout[] = [];
  const hook = createHook({
    init(_id, type, _triggerId, timer) {
      if (type !== 'Timeout' || !isOwn.getStore()) return;
      const {stack = ''} = new Error('a timer is set');
      if (stack.includes('recovery/master-monitor.ts')) timers.push(timer as NodeJS.Timeout);
    },
  }).enable();
  const pending = (): NodeJS.Timeout[] =>
    timers.filter((timer) => Reflect.get(timer, '_destroyed') === false);
  return {...closing(() => hook.disable()), pending};
}

const onMasters = ({masters}: Place, ...command: [string, ...string[]]): Promise<unknown[]> =>
  Promise.all(masters.map(({host, port}) => call({url: `redis://${host}:${port}`}, ...command)));

/** Makes a client connect again, and resolves when the masters have what it has sent at once. */
async function reconnect(client: SupportedClient, place: Place): Promise<void> {
  const redis = client as unknown as {get(key: string): Promise<unknown>};
  await onMasters(place, 'CONFIG', 'RESETSTAT');
  await onMasters(place, 'CLIENT', 'KILL', 'TYPE', 'normal');
  for (let request = 0; request < 2; request += 1) {
    await until(async () => (await redis.get('a')) === null);
  }
}

const hasRunScript = async (place: Place): Promise<boolean> =>
  String(await onMasters(place, 'INFO', 'commandstats')).includes('cmdstat_eval');

for (const {topology, start} of places) {
  describe(`the master monitor of a ${topology}`, () => {
    let place: Place;

    before(async () => {
      place = await start();
    });

    after(() => place?.stop());

    for (const library of sweepOfClients(connectingTo(topology))) {
      it(`keeps no process alive, and ends at \`close\`, with ${library.name}`, async () => {
        using timers = watchTimers();
        const {client, close} = await library.open(place);
        using _ = closing(close);
        const locker = new Locker(client);
        await locker.using('a', () => {});
        await reconnect(client, place);

        // A client either reports its reconnects, or is polled.
        await until(async () => timers.pending().length > 0 || (await hasRunScript(place)));
        expect(timers.pending().filter((timer) => timer.hasRef())).to.have.lengthOf(0);
        await locker.close();

        expect(timers.pending()).to.have.lengthOf(0);
        await reconnect(client, place);
        expect(await hasRunScript(place)).to.equal(false);
      });
    }
  });
}
