interface ServerFacts {
  /** Whether the server tells a script who it is. */
  readonly doesIdentify: boolean;
  readonly hasEvictedKeys: boolean;
}

/**
 * Returns how a full server with this policy can give a lock a second holder; undefined if it cannot.
 * holdfast notices evictions only under a `volatile-*` policy while few keys have a TTL, and only on
 * a server that says who it is. Among many keys, only LRU spares a lock, because locks are renewed.
 */
export function evictionRiskOf(policy: string, server: ServerFacts): string | undefined {
  if (policy === 'noeviction') return undefined;
  if (!server.doesIdentify || !policy.startsWith('volatile-')) {
    return 'a full Redis can evict a held lock, which holdfast does not notice';
  }
  if (policy !== 'volatile-lru') {
    return 'a full Redis can evict a held lock before the keys of a cache, which holdfast does not notice';
  }
  // Most hosted services have this policy, and few of those servers are ever full.
  return server.hasEvictedKeys
    ? 'a full Redis can evict what no holder renews, such as a detached lock or the record of a job, and that work can then run again'
    : undefined;
}
