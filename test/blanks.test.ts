import {expect} from 'chai';
import {createHook} from 'node:async_hooks';
import {subscribe, unsubscribe} from 'node:diagnostics_channel';
import {setImmediate as nextTurn} from 'node:timers/promises';
import {makeBlanks} from '../src/blanks.ts';
import {keepBlanks} from '../src/common/runtime/v8.ts';
import {createEventChannels} from '../src/events.ts';

/** A function that `keepBlanks` has not seen makes it create the blanks again. */
const makeAgain = (): void => keepBlanks((placeholder) => makeBlanks(placeholder));

describe('the blank objects for V8', () => {
  it('start no timer, and nothing else that runs later', async () => {
    // Mocha starts its own timer when the test has returned its promise.
    await nextTurn();
    const started = new Set<string>();
    const hook = createHook({init: (_id, type) => void started.add(type)}).enable();

    makeAgain();
    // The steps of a blank that awaits something are over after these turns.
    for (let turn = 0; turn < 20; turn += 1) await Promise.resolve();

    hook.disable();
    expect([...started]).to.deep.equal(['PROMISE']);
  });

  it('publish no event and no warning', async () => {
    const heard: unknown[] = [];
    const hear = (event: unknown): void => void heard.push(event);
    const channels = Object.keys(createEventChannels()).map((name) => `holdfast:${name}`);
    for (const name of channels) subscribe(name, hear);
    process.on('warning', hear);

    makeAgain();
    await nextTurn();

    for (const name of channels) unsubscribe(name, hear);
    process.off('warning', hear);
    expect(heard).to.deep.equal([]);
  });
});
