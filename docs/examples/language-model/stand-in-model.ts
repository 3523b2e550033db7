import {setTimeout as sleep} from 'node:timers/promises';

import type {ChatOptions} from './chat.ts';

/** Stands in for `chat` without an account. It streams a few words, and counts each as a token. */
export async function standInChat(
  prompt: string,
  {maxTokens, signal, onText}: ChatOptions,
): Promise<number> {
  const answer = `I am only a stand-in, but I have read your ${prompt.length} characters.\n`;
  const words = answer.split(/(?= )/).slice(0, maxTokens);
  for (const word of words) {
    await onText(word);
    await sleep(200, undefined, {signal});
  }
  return Math.ceil(prompt.length / 4) + words.length;
}
