// Real processes answer the messages of many conversations at once. Their log is a file, so the check
// of their order does not depend on Redis.

import {expect} from 'chai';
import {thievesKey} from '../../../src/protocol/keys.ts';
import {fork, type ChildProcess} from 'node:child_process';
import {once} from 'node:events';
import {mkdtempDisposableSync, readFileSync, writeFileSync} from 'node:fs';
import {tmpdir} from 'node:os';
import {fileURLToPath} from 'node:url';

import {newName} from '../../support/names.ts';
import {at} from '../../support/nodes.ts';
import {connectTo, type Place} from '../../support/place.ts';
import {until} from '../../support/until.ts';
import type {Message} from '../workers/conversations.worker.ts';

const WORKER = fileURLToPath(new URL('../workers/conversations.worker.ts', import.meta.url));

/** The first answer saves for so long that all later messages have to wait for it. */
const FIRST = {workMs: 60_000, saveMs: 5000};
const LATER = {workMs: 2000, saveMs: 30};

/** What happens to the process that gets the third message of a conversation, while that waits. */
const FATES = ['nothing', 'killed', 'frozen'] as const;

/** Sends four messages to each of `count` conversations, and checks what the processes have done. */
export async function expectOrderlyConversations(place: Place, count: number): Promise<void> {
  using stack = new DisposableStack();
  const log = `${stack.use(mkdtempDisposableSync(`${tmpdir()}/holdfast-log-`)).path}/log`;
  writeFileSync(log, '');
  const workers = Array.from({length: 5}, () => fork(WORKER, [JSON.stringify(place), log]));
  const clients = connectTo(place);
  stack.defer(() => {
    for (const worker of workers) worker.kill('SIGKILL');
    for (const client of clients) client.disconnect();
  });
  await Promise.all(workers.map((worker) => once(worker, 'message')));

  const byFate = {nothing: at(workers, 2), killed: at(workers, 3), frozen: at(workers, 4)};
  const names = Array.from({length: count}, () => newName());
  const fateOf = (name: string) => at(FATES, names.indexOf(name) % FATES.length);
  const workerOf = (name: string, number: number): ChildProcess =>
    number === 3 ? byFate[fateOf(name)] : at(workers, (names.indexOf(name) + number) % 3);
  const send = (number: number, times: typeof FIRST): void => {
    for (const name of names) {
      workerOf(name, number).send({name, number, ...times} satisfies Message);
    }
  };
  const untilSteps = (isDone: (steps: string, name: string) => boolean): Promise<void> =>
    until(
      () => [...stepsIn(log, names)].every(([name, steps]) => isDone(steps.join(), name)),
      30_000,
    );

  send(1, FIRST);
  await untilSteps((steps) => steps.includes('1 begins'));
  for (const number of [2, 3]) {
    send(number, LATER);
    await until(() => haveAllAsked(clients, names, number), 30_000);
  }
  byFate.killed.kill('SIGKILL');
  byFate.frozen.kill('SIGSTOP');
  send(4, LATER);
  await untilSteps((steps) => steps.includes('4 begins'));
  byFate.frozen.kill('SIGCONT');
  await untilSteps(
    (steps, name) =>
      /4 (?!begins)/.test(steps) && (fateOf(name) === 'killed' || /3 (?!begins)/.test(steps)),
  );

  for (const [name, steps] of stepsIn(log, names)) {
    const third = fateOf(name) === 'nothing' ? ['3 begins', '3 cut'] : [];
    const runs = ['1 begins', '1 cut', '2 begins', '2 cut', ...third, '4 begins', '4 whole'];
    expect(steps.filter((step) => step !== '3 overtaken')).to.deep.equal(runs);
    expect(steps.includes('3 overtaken')).to.equal(fateOf(name) === 'frozen');
  }
}

function stepsIn(log: string, names: readonly string[]): ReadonlyMap<string, readonly string[]> {
  const steps = new Map(names.map((name): [string, string[]] => [name, []]));
  for (const line of readFileSync(log, 'utf8').split('\n')) {
    const [name = '', ...step] = line.split(' ');
    steps.get(name)?.push(step.join(' '));
  }
  return steps;
}

/** Whether the message with this number has reached every node in each conversation. */
async function haveAllAsked(
  clients: ReturnType<typeof connectTo>,
  names: readonly string[],
  number: number,
): Promise<boolean> {
  const reads = clients.flatMap((client) =>
    names.map((name) => client.zrange(thievesKey(`lock:${name}`), '0', '-1')),
  );
  const all = await Promise.all(reads);
  return all.every((tokens) => tokens.some((token) => token.endsWith(` ${number}`)));
}
