// Keeps passwords out of messages, which end up in logs and mails. After a typing mistake, any
// argument can be a URL with a password, and so can any part of a URL.

const SCHEME = String.raw`(?:redis|valkey|unix)[\w+]*:/+`;
const WORD_START = String.raw`(?:^|[\s"'=,])`;
const HOST = String.raw`[\w.:[\]-]+`;
/** The rest of a word, without the quote that a message has put after it. */
const REST = String.raw`\S+?(?=(?:"[.,:;]?)?(?:\s|$))`;

const pattern = (...template: Parameters<typeof String.raw>): RegExp =>
  new RegExp(String.raw(...template), 'gi');

/** The places in which a text can have a password. Ordinary names of locks must not match. */
const PASSWORDS = [
  // ?password=secret and REDIS_PASSWORD=secret, but not reset-password=42. These come first,
  // because the next patterns would cut such a password at an "@".
  pattern`(?<=(?:[?&,;][\w.-]*|${WORD_START}-*)password=)${REST}`,
  pattern`(?<=${SCHEME}\S*(?:password|pass|pwd)=)${REST}`,
  new RegExp(`(?<=PASSWORD=)${REST}`, 'g'),
  // redis://user:secret@host, also with one slash. The placeholder in our own advice stays.
  pattern`(?<=${SCHEME})(?<!///)(?!/|:<password>@)\S+(?=@)`,
  // The same with another scheme or none, unless the "@" is in a path: https://medium.com/@ann.
  /(?<=:\/|(?<!\/)\/\/)(?!\/|:<password>@|[\w.-]+(?::\d+)?\/)\S+(?=@)/g,
  // redis://user:secrethost, which lacks its "@".
  pattern`(?<=${SCHEME}[\w.%-]*:)(?!\d{1,5}\b|port\b|<password>@)${REST}`,
  // user:secret@host:port looks like a name, unless its user or address is usual for Redis.
  pattern`(?<=${WORD_START}(?:default)?:)(?!//)\S+(?=@(?:${HOST}:\d+|localhost|127\.0\.0\.1)\b)`,
  pattern`(?<=:)(?!//)\S+(?=@(?:${HOST}:(?:6379|6380|26379)|127\.0\.0\.1:\d+)\b)`,
  // A server that does not know a command repeats its arguments.
  /(?<=unknown command .(?:auth|hello)., with args beginning with: ).+/gi,
];

/** Replaces all that looks like a password by "…". */
export const withoutPasswords = (text: string): string =>
  PASSWORDS.reduce((rest, password) => rest.replaceAll(password, '…'), text);

/**
 * Returns the first word of an argument that holdfast does not understand. The rest can have any
 * form, so `withoutPasswords` could miss a password in it. A short value such as 1:30 stays whole.
 */
export const firstWordOf = (argument: string): string =>
  /^[\d :=/.,+-]{1,8}$/.test(argument)
    ? argument
    : argument.replace(/^[^\s:=/]*@.*|[\s:=/].*/s, '…');
