import {Machine, type VirtualClock} from '../../../src/testing/index.ts';

/** Stands for code that blocks the event loop of `machine`, in virtual time. */
export async function freezeFor(ms: number, machine: Machine, clock: VirtualClock): Promise<void> {
  machine.freeze();
  // A timer of the frozen machine would never fire.
  await new Machine(clock).sleep(ms);
  machine.thaw();
  await machine.sleep(0);
}
