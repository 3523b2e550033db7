import {expect} from 'chai';

/**
 * Returns the reason with which a promise rejects; undefined when it resolves. A test must
 * therefore check the result. For a step that only prepares a test, use `expectRejection`.
 */
export async function rejectionOf(promise: PromiseLike<unknown>): Promise<unknown> {
  try {
    await promise;
  } catch (error) {
    return error;
  }
  return undefined;
}

/** Fails the test unless the promise rejects with an error of this name. */
export async function expectRejection(promise: PromiseLike<unknown>, name: string): Promise<void> {
  expect(await rejectionOf(promise), 'the rejection').to.have.property('name', name);
}
