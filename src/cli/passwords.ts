// Keeps passwords out of messages, which end up in logs and mails. After a typing mistake, any
// argument can be a URL with a password, and so can any part of a URL.

/** The places in which a text can have a password. */
const PASSWORDS = [
  // This comes first, because the next patterns would cut such a password at an "@".
  /(?<=password=)\S+/gi,
  // redis://user:secret@host, also without the scheme or with one slash. The placeholder in our own
  // advice stays, and so does file:///node_modules/@redis in a stack.
  /(?<=:\/|(?<!\/)\/\/)(?!\/|:<password>@)\S+(?=@)/g,
  // user:secret@host:6379. The port tells it from a name such as user:ann@example.com.
  /(?<=:)(?!\/\/)\S+(?=@[\w.:[\]-]+:\d)/g,
  // A server that does not know a command repeats its arguments.
  /(?<=unknown command .(?:auth|hello)., with args beginning with: ).+/gi,
];

/** Replaces all that looks like a password by "…". */
export const withoutPasswords = (text: string): string =>
  PASSWORDS.reduce((rest, password) => rest.replaceAll(password, '…'), text);

/**
 * Returns the first word of an argument that holdfast does not understand. The rest can have any
 * form, so `withoutPasswords` could miss a password in it.
 */
export const firstWordOf = (argument: string): string =>
  argument.replace(/^[^\s:=/]*@.*|[\s:=/].*/s, '…');
