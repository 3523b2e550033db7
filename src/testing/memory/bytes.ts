// Redis stores bytes, not text. So inside a node, every string has one byte of UTF-8 in each
// character: arguments are converted on the way in, and replies on the way out.

export const toBytes = (text: string): string =>
  isAscii(text) ? text : Buffer.from(text, 'utf8').toString('latin1');

export const toText = (bytes: string): string =>
  isAscii(bytes) ? bytes : Buffer.from(bytes, 'latin1').toString('utf8');

// eslint-disable-next-line no-control-regex -- ASCII includes the control characters
const isAscii = (text: string): boolean => /^[\0-\x7F]*$/.test(text);
