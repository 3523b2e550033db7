import {Cluster, Redis} from 'ioredis';

/** Where the nodes of a locker are: independent servers, or the masters of one Cluster. */
export interface Place {
  readonly kind: 'nodes' | 'cluster';
  readonly urls: readonly string[];
  /** Set if the URLs are those of the sentinels of this group, which is the only node. */
  readonly sentinelGroup?: string;
}

/** The clients of a locker on these servers. */
export function connectTo({kind, urls, sentinelGroup}: Place): (Redis | Cluster)[] {
  const ports = urls.map((url) => ({host: '127.0.0.1', port: Number(new URL(url).port)}));
  if (sentinelGroup !== undefined) return [new Redis({name: sentinelGroup, sentinels: ports})];
  if (kind === 'nodes') return urls.map((url) => new Redis(url));
  return [new Cluster(ports)];
}
