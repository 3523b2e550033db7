/**
 * Returns how a full server with this policy can give a lock a second holder; undefined if it cannot.
 * holdfast notices evictions only under a `volatile-*` policy while few keys have a TTL, and only on
 * a server that says who it is. Among many keys, only LRU spares a lock, because locks are renewed.
 */
export function evictionRiskOf(policy: string, doesIdentify: boolean): string | undefined {
  if (policy === 'noeviction' || (doesIdentify && policy === 'volatile-lru')) return undefined;
  return doesIdentify && policy.startsWith('volatile-')
    ? 'a full Redis can evict a held lock before the keys of a cache, which holdfast does not notice'
    : 'a full Redis can evict a held lock, which holdfast does not notice';
}
