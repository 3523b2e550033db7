// Valkey GLIDE rewords the errors of a server, in one of two ways:
//
//   the server's text     the message of GLIDE's `RequestError`
//   NOPERM no access      An error was signalled by the server: - PermissionDenied: no access
//   OOM no memory         OOM: no memory
//
// Without its code, a refusal would look like a broken connection, and count towards an outage.

const REWORDED = /^(?:An error was signalled by the server\W+(?<kind>\w+)|(?<code>[A-Z_]{3,})): /;

/** The kinds that are not simply the code in mixed case, as `ReadOnly` is. */
const CODE_OF_KIND: Readonly<Record<string, string>> = {
  BusyLoadingError: 'LOADING',
  NoScriptError: 'NOSCRIPT',
  PermissionDenied: 'NOPERM',
  ResponseError: 'ERR',
};

/** Returns the message of an error, in the server's own words if the client has changed them. */
export function serverTextOf({name, message}: Error): string {
  const match = name === 'RequestError' ? REWORDED.exec(message) : null;
  if (match === null) return message;
  const {kind = '', code = CODE_OF_KIND[kind] ?? kind.toUpperCase()} = match.groups ?? {};
  return `${code} ${message.slice(match[0].length)}`;
}
