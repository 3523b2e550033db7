// Measures how long one client package takes to acquire and release a lock, with holdfast and with
// two commands written by hand. Prints the median of each turn, in µs.
import type * as Holdfast from 'holdfast';

import {libraries} from '../../test/support/clients/clients.js';
import {median} from '../harness/figures.js';
import {COMPARE_AND_DELETE} from '../harness/subjects.js';

/** ioredis sends an arbitrary command with `call`, and node-redis with `sendCommand`. */
type Client = {
  readonly call?: (...command: string[]) => Promise<unknown>;
  readonly sendCommand: (command: string[]) => Promise<unknown>;
};

const [entry = '', name, host = '', port, turns, forMs] = process.argv.slice(2);
const {Locker} = (await import(entry)) as typeof Holdfast;
const address = {host, port: Number(port)};
const place = {topology: 'server', addresses: [address], masters: [address]} as const;
const library = libraries.find((each) => each.name === name);
if (library === undefined) throw new RangeError(`Expected a client, got ${name}`);
const {client} = await library.open({...place, stop: async () => {}});

const {call, sendCommand} = client as unknown as Client;
const send = (...command: string[]): Promise<unknown> =>
  call === undefined ? sendCommand.call(client, command) : call.call(client, ...command);
const sha1 = String(await send('SCRIPT', 'LOAD', COMPARE_AND_DELETE));

const locker = new Locker(client);
const sections = {
  async holdfast(key: string) {
    const lock = await locker.acquire(key);
    await lock.release();
  },
  async 'by hand'(key: string) {
    const token = crypto.randomUUID();
    await send('SET', key, token, 'NX', 'PX', '10000');
    await send('EVALSHA', sha1, '1', key, token);
  },
};

const us: Record<string, number[]> = {holdfast: [], 'by hand': []};
// The first turn warms up.
for (let turn = 0; turn <= Number(turns); turn += 1) {
  for (const [subject, section] of Object.entries(sections)) {
    const times: number[] = [];
    const endAt = performance.now() + Number(forMs);
    for (let now = performance.now(); now < endAt;) {
      await section(`${times.length}`);
      const before = now;
      now = performance.now();
      times.push(1000 * (now - before));
    }
    // The median ignores the sections that other processes have interrupted.
    if (turn > 0) us[subject]?.push(median(times));
  }
}
process.stdout.write(JSON.stringify(us), () => process.exit());
