/** The characters that a terminal obeys instead of printing them. */
const CONTROLS = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}]/gu;

/**
 * Escapes control characters, so that a text from Redis or from a user cannot control the terminal.
 */
export const printable = (text: string): string =>
  text.replaceAll(CONTROLS, (character) => `\\u{${character.codePointAt(0)?.toString(16) ?? ''}}`);

/** Quotes and escapes a name for a message. */
export const quoted = (name: string): string => `"${printable(name)}"`;

/** Returns a value as one line of JSON, without control characters. */
export const jsonLine = (value: unknown): string =>
  `${JSON.stringify(value).replaceAll(CONTROLS, escaped)}\n`;

/** Escapes a character the way JSON does: `\u001b`. */
const escaped = (character: string): string =>
  character.replaceAll(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);

const MAX_NAME_LENGTH_IN_ERROR = 200;

/** Quotes a name for the message of an error. A long name is cut, so that it cannot flood a log. */
export function nameInError(name: string): string {
  if (name.length <= MAX_NAME_LENGTH_IN_ERROR) return JSON.stringify(name);
  const beginning = JSON.stringify(name.slice(0, MAX_NAME_LENGTH_IN_ERROR));
  return `${beginning}… (${name.length} characters)`;
}
