import {HoldfastError, QuorumError, type Locker, type RateLimit} from 'holdfast';
import {once} from 'node:events';
import {createServer, type IncomingMessage, type Server, type ServerResponse} from 'node:http';
import {setTimeout as sleep} from 'node:timers/promises';

import {ModelRefusal, type chat} from './chat.ts';
import type {Conversations} from './conversations.ts';
import {logRarely} from './log.ts';

const REQUESTS = {limit: 20, windowMs: 60_000};
const TOKENS = {limit: 20_000, windowMs: 60_000};
const MAX_ANSWERS = 5;
const MAX_PROMPT_BYTES = 16_000;
const MAX_ANSWER_TOKENS = 2000;
export const MAX_REQUEST_MS = 120_000;
/** A client that asks again at this interval stays within `REQUESTS`. */
const MAX_QUOTA_RETRY_MS = 5000;

export function createApi(
  locker: Locker,
  conversations: Conversations,
  askModel: typeof chat,
): Server {
  const answers = locker.semaphore('answers', {permits: MAX_ANSWERS});

  async function answer(
    request: IncomingMessage,
    response: ServerResponse,
    gone: AbortSignal,
  ): Promise<unknown> {
    // Put your authentication here. A client could forge this header.
    const user = request.headers['x-user-id'];
    if (!user) return response.writeHead(401).end();
    const name = request.headers['x-conversation'];
    const conversation = name && `${String(user)}\n${String(name)}`;
    if (conversation && request.method === 'GET') {
      return response.end(JSON.stringify(await conversations.turns(conversation)));
    }
    if (conversation && request.url === '/stop') {
      await conversations.stop(conversation, gone);
      return response.writeHead(204).end();
    }

    const body = await readBody(request);
    if (body === undefined) return response.writeHead(413).end();
    const prompt = body.toString();

    // 1. The user's limit of requests.
    const call = await tryStart(locker.rateLimit(`user:${String(user)}`, REQUESTS), 1);
    if (call?.allowed === false) return refuse(response, call.retryAfterMs);

    // 2. The user's quota of model tokens, which first counts an estimate.
    const estimate = tokensIn(prompt) + MAX_ANSWER_TOKENS;
    const quota = await tryStart(locker.rateLimit(`tokens:${String(user)}`, TOKENS), estimate);
    if (quota?.allowed === false) {
      // `retryAfterMs` assumes that the estimates of running answers stay, but most will shrink.
      return refuse(response, Math.min(quota.retryAfterMs, MAX_QUOTA_RETRY_MS));
    }
    // After half a second, the settlement goes on in the background.
    const settle = (cost: number) =>
      Promise.race([
        quota?.settle(cost).catch((error: Error) => logRarely('Keeping an estimate', error)),
        sleep(500),
      ]);

    const turn = {prompt, answer: ''};
    let hasBegun = false;
    async function stream(signal: AbortSignal): Promise<void> {
      hasBegun = true;
      response.setHeader('Content-Type', 'text/plain; charset=utf-8');
      const used = await askModel(prompt, {
        maxTokens: MAX_ANSWER_TOKENS,
        signal, // not `permit.signal`, which aborts in an outage
        async onText(piece) {
          turn.answer += piece;
          if (!response.write(piece)) await once(response, 'drain', {signal});
        },
      });
      await settle(used ?? estimate);
      // In a conversation, the client sees the end only when the answer is saved.
      if (!conversation) response.end();
    }

    // 3. A permit for the stream, or none while Redis is down.
    function streamWithPermit(signal: AbortSignal): Promise<void> {
      const work = () => stream(signal);
      // `maxHoldMs` frees the permit even if `askModel` hangs and ignores `signal`.
      const options = {timeoutMs: 5000, maxHoldMs: MAX_REQUEST_MS, signal, ifUnavailable: work};
      return answers.using(options, work);
    }

    // 4. In a conversation, a new message cancels the running answer.
    async function streamUntilCancelled(cancel: AbortSignal): Promise<void> {
      try {
        await streamWithPermit(AbortSignal.any([gone, cancel]));
      } catch (error) {
        // The model does not say what a cancelled answer has cost.
        if (cancel.aborted && hasBegun) await settle(tokensIn(prompt + turn.answer));
        throw error;
      }
    }

    try {
      if (conversation) await conversations.add(conversation, turn, gone, streamUntilCancelled);
      else await streamWithPermit(gone);
      return response.end();
    } catch (error) {
      if (error instanceof ModelRefusal) await settle(0);
      throw error;
    } finally {
      if (!hasBegun) await settle(0);
    }
  }

  return createServer((request, response) => {
    // A model that hangs, or a client that stops reading, must not keep a permit for ever.
    const timer = setTimeout(() => {
      console.error(`Cutting off a request after ${MAX_REQUEST_MS} ms`);
      response.destroy();
    }, MAX_REQUEST_MS);
    const gone = new AbortController();
    response.once('close', () => {
      clearTimeout(timer);
      gone.abort();
    });

    answer(request, response, gone.signal).catch((error: unknown) => {
      // A client that has left needs no reply, and its AbortError is no failure.
      if (!gone.signal.aborted || response.writableEnded) fail(response, error);
    });
  });
}

/** A rough count of the model tokens in a text. */
const tokensIn = (text: string): number => Math.ceil(Buffer.byteLength(text) / 4);

/** Returns undefined if the body is too long. */
async function readBody(request: IncomingMessage): Promise<Buffer | undefined> {
  if (Number(request.headers['content-length']) > MAX_PROMPT_BYTES) return undefined;
  const chunks: Buffer[] = [];
  let bytes = 0;
  // A chunked request has no `Content-Length`. Leaving the loop early would close the connection
  // before the reply.
  for await (const chunk of request) {
    bytes += chunk.length;
    if (bytes <= MAX_PROMPT_BYTES) chunks.push(chunk);
  }
  return bytes <= MAX_PROMPT_BYTES ? Buffer.concat(chunks) : undefined;
}

/** Returns undefined if Redis cannot count the call. */
async function tryStart(rate: RateLimit, cost: number) {
  try {
    return await rate.tryStart({cost, timeoutMs: 500});
  } catch (error) {
    if (!(error instanceof QuorumError)) throw error;
    logRarely('Serving requests without a limit', error);
    return undefined;
  }
}

function refuse(response: ServerResponse, retryAfterMs: number): void {
  response.writeHead(429, {'Retry-After': Math.ceil(retryAfterMs / 1000)}).end();
}

function fail(response: ServerResponse, error: unknown): void {
  const lockError = HoldfastError.find(error);
  if (lockError === undefined) console.error(error);
  else logRarely(lockError.name, lockError);

  // A LockLostError after a complete answer concerns no client.
  if (response.writableEnded) return;
  // A broken connection tells the client that the answer is incomplete.
  if (response.headersSent) response.destroy();
  else response.writeHead(lockError === undefined ? 502 : 503).end();
}
