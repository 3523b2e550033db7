// Finds the addresses in the error messages of Node.js, of the clients and of Redis. The clients
// quote one error in another, so only the text is left to go by.

const ADDRESS = new RegExp(
  [
    // connect ECONNREFUSED 10.0.0.1:6379, getaddrinfo ENOTFOUND cache, connect ENOENT /redis.sock
    /(?<=\b(?:connect|getaddrinfo) E[A-Z_]+) [^\s;]+(?: - Local \(\S+\))?/,
    // MOVED 12182 redis-3:6379
    /(?<=\b(?:MOVED \d+|ASK \d+|master|node)) [^\s;]*:\d+\b/,
    // Host: cache. is not in the cert's altnames: DNS:cache.internal
    /(?<=certificate's altnames:) [^;]+/,
  ]
    .map(({source}) => source)
    .join('|'),
  'g',
);

export const withoutAddresses = (message: string): string => message.replaceAll(ADDRESS, '');

export const addressesIn = (message: string): readonly string[] =>
  (message.match(ADDRESS) ?? []).map((address) => address.trim());
