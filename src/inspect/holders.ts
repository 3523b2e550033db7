// Adds to what the nodes say about locks who stands behind each token. A token has its label and
// its time in it, and processes.ts knows its host.

import {NodeError} from '../errors.ts';
import type {Replies} from '../lease/ask-nodes.ts';
import type {Quorum} from '../lease/quorum.ts';
import {permitsOf, readToken, SHARED, timeOfFence} from '../protocol/token.ts';
import {
  lockInfo,
  nodeInfos,
  readersOf,
  waitingOf,
  type Holder,
  type LockInfo,
  type Reader,
} from './lock-info.ts';
import type {Processes} from './processes.ts';

export interface HoldersOptions {
  readonly quorum: Quorum;
  readonly processes: Processes;
  /** What the nodes have just replied. A node that has failed is not asked about processes. */
  readonly replies: Replies;
  readonly until: number;
}

/** Describes the locks of one page, and looks each process up only once. */
export class Holders {
  readonly #options: HoldersOptions;
  readonly #lookups = new Map<string, ReturnType<Processes['read']>>();

  constructor(options: HoldersOptions) {
    this.#options = options;
  }

  /** @throws {QuorumError} when the nodes that have not replied could change the answer. */
  async describe(resource: string, replies: Replies): Promise<LockInfo> {
    const {needed} = this.#options.quorum;
    const nodes = nodeInfos(replies);
    let info = lockInfo(resource, nodes, needed);
    const waiting = info.waiters > 0 ? waitingOf(replies) : [];
    if (waiting.length > 0) info = {...info, waiting: await this.#readers(waiting)};
    if (info.token === undefined) return info;
    if (info.token !== SHARED) {
      const holder = await this.#holderOf(info.token, info.fence);
      return holder === undefined ? info : {...info, holder};
    }
    const {token: _shared, ...rest} = info;
    const tokens = readersOf(nodes, needed).filter((each) => permitsOf(each) > 0);
    return {...rest, readers: await this.#readers(tokens)};
  }

  #readers(tokens: readonly string[]): Promise<readonly Reader[]> {
    return Promise.all(
      tokens.map(async (token) => {
        const permits = permitsOf(token);
        return {token, ...(await this.#holderOf(token)), ...(permits > 1 && {permits})};
      }),
    );
  }

  /** Resolves to undefined if the token is of another program. */
  async #holderOf(token: string, fence?: number): Promise<Holder | undefined> {
    const parts = readToken(token);
    if (parts === undefined) return undefined;
    const {processId, requestedAt, label} = parts;
    const process = await this.#lookups.getOrInsertComputed(processId, this.#lookUp);
    // A process that has described itself in Redis is one of ours, however its token looks.
    if (process === undefined && this.#options.quorum.tokens.isDoubtful(parts)) return undefined;
    const acquiredAt = fence === undefined ? requestedAt : timeOfFence(fence);
    return {...process, acquiredAt, ...(label !== undefined && {label})};
  }

  readonly #lookUp = (processId: string): ReturnType<Processes['read']> => {
    const {quorum, processes, replies, until} = this.#options;
    const nodes = replies.flatMap((reply, node) => (reply instanceof NodeError ? [] : node));
    const now = quorum.clock.now();
    return processes.read(processId, nodes, now + quorum.patienceMs(until - now));
  };
}
