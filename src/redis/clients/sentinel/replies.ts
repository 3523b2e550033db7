// Parses what a sentinel says: its lists of servers, and its messages about a failover.
//
// When the group "main" fails over from 10.0.0.1 to 10.0.0.2, these messages are published:
//
//   +selected-slave   slave 10.0.0.2:6379 10.0.0.2 6379 @ main 10.0.0.1 6379
//   +promoted-slave   slave 10.0.0.2:6379 10.0.0.2 6379 @ main 10.0.0.1 6379
//   +switch-master    main 10.0.0.1 6379 10.0.0.2 6379

/** The channels on which sentinels announce a failover, in the order of its steps. */
export const PROMOTION_CHANNELS = ['+selected-slave', '+promoted-slave', '+switch-master'] as const;

/** A sentinel's announcement that a replica is about to become the master, or has become it. */
export interface Promotion {
  /** True while the replica has been selected but not promoted yet. */
  readonly isOnlySelected: boolean;
  /** False if the sentinels may have been naming the new master for a while. */
  readonly isFresh: boolean;
  /** The address of the old master. */
  readonly from: string;
  /** The address of the new master. */
  readonly to: string;
}

export function parsePromotion(
  channel: string,
  message: string,
): Promotion & {readonly groupName: string | undefined} {
  const words = message.split(' ');
  const addressAt = (index: number): string => `${words[index]}:${words[index + 1]}`;
  const positions =
    channel === '+switch-master' ? {group: 0, from: 1, to: 3} : {group: 5, from: 6, to: 2};
  return {
    isOnlySelected: channel === '+selected-slave',
    isFresh: channel !== '+switch-master',
    groupName: words[positions.group],
    from: addressAt(positions.from),
    to: addressAt(positions.to),
  };
}

/**
 * What a sentinel knows of one server, such as `{ip: '10.0.0.2', port: '6379', flags: 'slave'}`.
 */
export type ServerInfo = Readonly<Record<string, string>>;

export const announcedAddressOf = ({ip, port}: ServerInfo): string => `${ip}:${port}`;

export const stateOf = ({flags = ''}: ServerInfo): 'up' | 'down' =>
  /\b(?:disconnected|s_down)\b/.test(flags) ? 'down' : 'up';

/** The servers of a group, as one sentinel lists them. */
export interface Group {
  readonly master: ServerInfo | undefined;
  readonly replicas: readonly ServerInfo[];
}

/** Returns the replica that a sentinel has selected, while that sentinel leads a failover. */
export const selectedReplicaIn = ({replicas}: Group): ServerInfo | undefined =>
  replicas.find(({flags = ''}) => /\bpromoted\b/.test(flags));

/**
 * Parses the reply to `SENTINEL MASTERS`, `SENTINEL REPLICAS` or `SENTINEL SENTINELS`. With RESP2,
 * each server is a flat list of names and values. With RESP3, each server is an object.
 */
export function parseServers(reply: unknown): readonly ServerInfo[] {
  if (!Array.isArray(reply)) return [];
  return reply.map((server: unknown) => {
    const entries: readonly (readonly [unknown, unknown])[] = Array.isArray(server)
      ? server.flatMap((name, index) => (index % 2 === 0 ? [[name, server[index + 1]]] : []))
      : Object.entries(Object(server));
    return Object.fromEntries(entries.map((entry) => entry.map(String)));
  });
}
