// What an adapter offers for the option `shardedNotifications`. The Cluster clients have sharded
// subscribers of their own, but those can lose subscriptions in a failover or the move of a slot.

/** A connection of our own to one master. It never reconnects, and keeps no process alive. */
export interface ShardSubscriber {
  /** Resolves when the connection listens to the ordinary channel. Until then, call only `close`. */
  readonly ready: Promise<unknown>;
  /** With ioredis 5, the promise never settles if the slot of the channel has moved. */
  subscribe(shardChannel: string): Promise<unknown>;
  /** Always keep one shard channel, because ioredis takes messages for replies after the last one. */
  unsubscribe(shardChannel: string): Promise<unknown>;
  close(): void;
}

export interface ShardListener {
  /** The ordinary channel, to which the connection listens for as long as it is open. */
  readonly channel: string;
  readonly onMessage: (channel: string, message: string) => void;
  /** Called when the connection cannot be relied on any more; maybe repeatedly, or after `close`. */
  readonly onBroken: (cause: unknown) => void;
}
