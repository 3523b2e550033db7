// Random histories of one call, in which its connection is replaced at any moment, and old and new
// connections answer in any order. The parts that only listen to the call are left out.
import {expect} from 'chai';
import {Clock} from '../../src/common/time/clock.ts';
import {NodeError} from '../../src/errors.ts';
import {Deliveries} from '../../src/redis/node/delivery/deliveries.ts';
import {Delivery, type DeliveryParts} from '../../src/redis/node/delivery/delivery.ts';
import {ScriptSender} from '../../src/redis/node/delivery/script-sender.ts';
import type {Failure} from '../../src/redis/node/failure.ts';
import type {ScriptCall} from '../../src/redis/node/script-call.ts';
import {Traffic} from '../../src/redis/node/traffic.ts';
import {explain} from '../../src/redis/errors/explain.ts';
import {extend} from '../../src/redis/scripts.generated.ts';
import {VirtualClock} from '../../src/testing/index.ts';

import {Dice} from '../support/dice.ts';

const TIMEOUT_MS = 100;
const USEFUL_MS = 1000;

const ignore = (): void => {};

/** A copy of the call that a connection has, and has not answered. */
interface Copy extends PromiseWithResolvers<unknown> {
  readonly connection: object;
}

class History {
  readonly events: string[] = [];
  readonly failures: Failure[] = [];
  readonly copies = new Set<Copy>();
  /** Each function ends the identification of a master that has refused a copy. */
  readonly identifications = new Set<() => void>();
  readonly traffic = new Traffic<Delivery>();
  readonly deliveries: Deliveries;
  readonly delivery: Delivery;
  readonly chooser = {current: this.newConnection(), lost: ignore, replace: async () => {}};
  sent = 0;

  constructor(repeatedBy: ScriptCall['repeatedBy']) {
    const clock = new Clock();
    this.deliveries = new Deliveries(clock, this.traffic, ignore);
    const call: ScriptCall = {
      script: extend,
      args: ['1', 'a'],
      firstKey: 'a',
      attempts: 0,
      timeoutMs: TIMEOUT_MS,
      usefulMs: USEFUL_MS,
      isReplicated: false,
      repeatedBy,
      remaining: () => (this.failures.length === 0 ? call : undefined),
      split: (elapsedMs) => (elapsedMs < USEFUL_MS ? {useful: call} : {expired: call}),
      replied: ignore,
      delayed: ignore,
      failed: (_node, _error, failure) => this.failures.push(failure),
    };
    const parts = {
      node: {
        client: {own: {}},
        error: (cause: unknown) => new NodeError(0, cause, explain(cause)?.replyCode),
      },
      clock,
      health: {replied: ignore, failed: ignore, timedOut: ignore},
      outage: {requested: ignore, replied: ignore, failed: ignore, unanswered: ignore},
      masterCheck: {
        expectedBy: () => 'a master',
        accepted: ignore,
        admit: () => new Promise<void>((resolve) => this.identifications.add(resolve)),
      },
      traffic: this.traffic,
      chooser: this.chooser,
      sender: new ScriptSender({onSend: ignore, onLogin: () => ignore}),
      deliveries: this.deliveries,
      onError: ignore,
      sendUnsent: ignore,
    };
    this.delivery = new Delivery(call, parts as unknown as DeliveryParts);
    this.deliveries.sendWhenConnected(this.delivery);
  }

  newConnection() {
    const connection = {
      send: (): Promise<unknown> => {
        const copy = {connection, ...Promise.withResolvers()};
        this.copies.add(copy);
        this.sent += 1;
        return copy.promise;
      },
    };
    return connection;
  }

  /** Returns what can happen next. The names of events on a former connection begin with "old". */
  possibleEvents(): [name: string, happen: () => unknown][] {
    const {chooser, deliveries} = this;
    const answers = [...this.copies].flatMap((copy) => {
      const age = copy.connection === chooser.current ? 'new' : 'old';
      return Object.entries({
        reply: () => copy.resolve(1),
        'unexpected master': () => copy.resolve('UNEXPECTED master b.'),
        NOSCRIPT: () => copy.reject(new Error('NOSCRIPT No matching script')),
        break: () => copy.reject(new Error('Connection is closed')),
      }).map(([name, answer]): [string, () => unknown] => [
        `${age} ${name}`,
        () => this.copies.delete(copy) && answer(),
      ]);
    });
    const replace = (): void => {
      chooser.current = this.newConnection();
      deliveries.connectionReplaced();
    };
    return [
      ['connected', () => deliveries.connected()],
      ['replaced', replace],
      ['time passes', ignore],
      ...answers,
      ...Array.from(this.identifications, (end): [string, () => unknown] => [
        'identified',
        () => this.identifications.delete(end) && end(),
      ]),
    ];
  }
}

for (const repeatedBy of ['node', 'caller'] as const) {
  describe(`a call that is repeated by its ${repeatedBy}`, () => {
    it('keeps its rules in any order of events, and ends in bounded time', async () => {
      using clock = new VirtualClock().install();
      for (let seed = 1; seed <= 300; seed += 1) {
        const dice = new Dice(seed);
        const history = new History(repeatedBy);
        const {delivery, events, failures} = history;
        const rule = (text: string): string => `${text}; seed ${seed}: ${events.join(', ')}`;

        while (events.length < 12 && !delivery.hasEnded) {
          const [name, happen] = dice.pick(history.possibleEvents());
          const {sent} = history;
          events.push(name);
          happen();
          await clock.advance(name === 'time passes' ? 1.5 * TIMEOUT_MS : 0);

          const connections = Array.from(history.copies, ({connection}) => connection);
          expect(new Set(connections).size, rule('a connection has one copy')).to.equal(
            connections.length,
          );
          if (name.startsWith('old')) {
            expect(failures, rule('a former connection fails no call')).to.deep.equal([]);
          }
          if (history.sent > sent && name !== 'connected') {
            expect(delivery.isDelayed, rule('a refused call gets new time')).to.equal(false);
          }
          if (history.sent === 0) {
            expect(['unexecuted'], rule('an unsent call has not run')).to.include.members(failures);
          }
        }

        await clock.advance(USEFUL_MS + 2 * TIMEOUT_MS);
        expect(history.traffic.pending.size, rule('the call ends')).to.equal(0);
        history.deliveries.close();
      }
    });
  });
}
