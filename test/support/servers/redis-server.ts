export type StartOptions = {
  /** Additional arguments of `redis-server`. */
  readonly args?: readonly string[];
  /** The text of a configuration file, which a Sentinel needs. */
  readonly config?: string;
  /** @defaultValue a free port */
  readonly port?: number;
};

export type RestartOptions = {
  /** Whether the server keeps its data. @defaultValue false */
  readonly keepData?: boolean;
};

/** A Redis server for tests. */
export type RedisServer = AsyncDisposable & {
  readonly url: string;
  readonly host: string;
  readonly port: number;
  /** The process ID on this machine, if there is one. */
  readonly pid: number | undefined;
  /** Stops the server and deletes its data. */
  stop(): Promise<void>;
  /** Sends SIGKILL. */
  kill(): Promise<void>;
  /** Sends SIGSTOP: connections stay open, but the server does not reply. */
  pause(): Promise<void>;
  /** Sends SIGCONT. */
  resume(): Promise<void>;
  /** Restarts the server on the same port. */
  restart(options?: RestartOptions): Promise<void>;
};
