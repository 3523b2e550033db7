// Keeps passwords out of messages, which end up in logs and mails. After a typing mistake, any
// argument can be a URL with a password, and so can any part of a URL.
//
// A password lies within one word. One pattern for a whole password would search the rest of a long
// word again from each place at which a password may begin. So each rule looks once for the first
// beginning, and once for the last end, and the time grows no faster than the text.
//
// The rules miss a password, which is then printed, in three cases:
// - The password looks like a host, a port, a path or a name, or has a space.
// - The word has the form `redis_password=secret`.
// - The word has the form `user:secret@host:port` without a scheme, the user is neither empty nor
//   `default`, and the address is unusual for Redis.

/** Where a word can have a password. Each pattern matches a place between two characters. */
interface Rule {
  /** The password begins somewhere after the first of these places. */
  readonly after?: RegExp;
  /** The password begins at the first of these places. */
  readonly start: RegExp;
  /** The password ends at the last of these places, or by default with its word. */
  readonly end?: RegExp;
}

const pattern = (...template: Parameters<typeof String.raw>): RegExp =>
  new RegExp(String.raw(...template), 'gi');

const SCHEME = String.raw`(?:redis|valkey|unix)[\w+]*:/+`;
const WORD_START = String.raw`(?:^|["'=,])`;
const HOST = String.raw`[\w.:[\]-]+`;
/** The lookahead comes first, so that a row of slashes is read only from its end. */
const AFTER_SCHEME = String.raw`(?!/)(?<=${SCHEME})`;
const BEFORE_AT_SIGN = /(?=@)/g;

/** The quote that a message has put after a word, which is no part of a password. */
const CLOSING_QUOTE = /"[.,:;]?$/;

/** Ordinary names of locks must not match. */
const RULES: readonly Rule[] = [
  // ?password=secret and REDIS_PASSWORD=secret, but not reset-password=42. These come first,
  // because the next rules would cut such a password at an "@".
  {start: pattern`(?<=(?:[?&,;][\w.-]*|${WORD_START}-*)password=)`},
  {after: pattern`${AFTER_SCHEME}`, start: pattern`(?<=(?:password|pass|pwd)=)`},
  {start: /(?<=PASSWORD=)/g},
  // redis://user:secret@host, also with one slash. The placeholder in our own advice stays.
  {start: pattern`${AFTER_SCHEME}(?<!///)(?!:<password>@)`, end: BEFORE_AT_SIGN},
  // The same with another scheme or none, unless the "@" is in a path: https://medium.com/@ann.
  {
    start: /(?<=:\/|(?<!\/)\/\/)(?!\/|:<password>@|[\w.-]+(?::\d+)?\/)/g,
    end: BEFORE_AT_SIGN,
  },
  // redis://user:secrethost, which lacks its "@".
  {start: pattern`(?<=${SCHEME}[\w.%-]*:)(?!\d{1,5}\b|port\b|<password>@)`},
  // user:secret@host:port looks like a name, unless its user or address is usual for Redis.
  {
    start: pattern`(?<=${WORD_START}(?:default)?:)(?!//)`,
    end: pattern`(?=@(?:${HOST}:\d+|localhost|127\.0\.0\.1)\b)`,
  },
  {
    start: pattern`(?<=:)(?!//)`,
    end: pattern`(?=@(?:${HOST}:(?:6379|6380|26379)|127\.0\.0\.1:\d+)\b)`,
  },
];

/** A server that does not know a command repeats its arguments. */
const REPEATED_LOGIN = /(?<=unknown command .(?:auth|hello)., with args beginning with: ).+/gi;

/** Replaces all that looks like a password by "…". */
export const withoutPasswords = (text: string): string =>
  text.replaceAll(/\S+/g, (word) => RULES.reduce(applyRule, word)).replaceAll(REPEATED_LOGIN, '…');

function applyRule(word: string, {after, start, end}: Rule): string {
  const placesOf = (place: RegExp): number[] => [...word.matchAll(place)].map(({index}) => index);

  const earliest = after === undefined ? 0 : (placesOf(after)[0] ?? Infinity);
  const from = placesOf(start).find((index) => index >= earliest);
  if (from === undefined) return word;

  const quote = word.search(CLOSING_QUOTE);
  const endOfWord = quote > from ? quote : word.length;
  const to = end === undefined ? endOfWord : (placesOf(end).at(-1) ?? from);
  return to > from ? `${word.slice(0, from)}…${word.slice(to)}` : word;
}

/**
 * Returns the first word of an argument that holdfast does not understand. The rest can have any
 * form, so `withoutPasswords` could miss a password in it. A short value such as 1:30 stays whole.
 */
export const firstWordOf = (argument: string): string =>
  /^[\d :=/.,+-]{1,8}$/.test(argument)
    ? argument
    : argument.replace(/^[^\s:=/]*@.*|[\s:=/].*/s, '…');
