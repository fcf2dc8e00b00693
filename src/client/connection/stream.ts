/**
 * Exposes one websocket to one node as an iterator of messages.
 *
 * The socket is paused while the caller is busy. The node then detects a slow subscriber and reads from disk at the
 * subscriber's pace. A node sends a message or ping at least every five seconds, so a long silence means that the
 * connection is dead.
 */
import { on, once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { Environment, Socket } from './environment.ts';
import { QuorateError } from './errors.ts';
import { toQuorateError, parseErrorResponse } from './failures.ts';

/** A lagging node waits up to ten seconds for the requested entries before it accepts the connection. */
const HANDSHAKE_MS: Milliseconds = 12_000;
const SILENCE_MS_MAX: Milliseconds = 15_000;
/** The close code that a node sends when the connection's token has been revoked or has expired. */
const TOKEN_GONE = 4401;
/** The number of frames to read ahead of the caller. */
const FRAMES_MAX = 16;

export interface Message {
  readonly kind: string;
  readonly [member: string]: unknown;
}

export interface StreamAddress {
  /** The node's base URL, such as `http://127.0.0.1:8770`. */
  readonly url: string;
  /** The path, including the query string. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
  /** Sent as soon as the connection is open. */
  readonly firstMessage?: string | undefined;
}

/**
 * Connects and yields messages until the connection closes.
 * @throws QuorateError if the connection fails.
 */
export async function* readMessages(
  { dial, clock }: Pick<Environment, 'dial' | 'clock'>,
  { url, path, headers, signal, firstMessage }: StreamAddress,
): AsyncGenerator<Message> {
  // `on` throws for a signal that is aborted, which would leave the socket open and its errors unhandled.
  signal.throwIfAborted();
  const address = `${url.replace(/^http/, 'ws')}${path}`;
  const socket = dial(address, { headers, handshakeTimeout: HANDSHAKE_MS });
  const stopWatching = closeWhenSilent(socket, clock);
  // Listen before the socket opens, because the first messages may arrive together with the handshake response.
  const frames = on(socket, 'message', {
    signal,
    close: ['close'],
    highWaterMark: FRAMES_MAX,
    lowWaterMark: 1,
  });
  sendWhenOpen(socket, firstMessage);
  const assertAccepted = watchEnd(socket, url);
  // A caller that has stopped reading never reaches `finally`.
  const close = (): void => {
    stopWatching();
    // Ignore any later errors from this socket.
    socket.on('error', () => undefined);
    socket.terminate();
  };
  signal.addEventListener('abort', close);
  try {
    await waitUntilOpen(socket, url, signal);
    for await (const [data] of frames) yield messageIn(url, String(data));
    assertAccepted();
  } catch (error) {
    signal.throwIfAborted();
    throw toQuorateError(url, error);
  } finally {
    signal.removeEventListener('abort', close);
    await frames.return?.();
    close();
  }
}

function sendWhenOpen(socket: Socket, text: string | undefined): void {
  if (text !== undefined) socket.once('open', () => socket.send(text));
}

/**
 * Returns a function to call after the connection has closed. That function throws if the node no longer accepts the
 * token.
 */
function watchEnd(socket: Socket, url: string): () => void {
  let code: unknown;
  socket.once('close', (closedWith: unknown) => (code = closedWith));
  return () => {
    if (code !== TOKEN_GONE) return;
    const detail = `${url} no longer accepts the token; connect with a new one`;
    throw new QuorateError({ code: 'unauthenticated', status: 401, detail });
  };
}

/**
 * Waits until the node accepts the connection.
 * @throws QuorateError if the node responds with an error.
 */
async function waitUntilOpen(socket: Socket, url: string, signal: AbortSignal): Promise<void> {
  const refused = new Promise<never>((_resolve, reject) => {
    socket.once('unexpected-response', (_request, response: IncomingMessage) => {
      text(response).then(
        (body) => reject(parseErrorResponse(url, response.statusCode ?? 0, body)),
        reject,
      );
    });
  });
  await Promise.race([once(socket, 'open', { signal }), refused]);
}

function messageIn(url: string, frame: string): Message {
  try {
    return JSON.parse(frame) as Message;
  } catch (cause) {
    const detail = `${url} does not send the messages of a Quorate node`;
    throw new QuorateError({ code: 'not-understood', detail, cause });
  }
}

/** Terminates the socket after a long silence. Returns a function that cancels the timer. */
function closeWhenSilent(socket: Socket, clock: Clock): () => void {
  let heardAt = clock.monotonic();
  let cancel = (): void => undefined;
  const look = (): void => {
    // A paused socket receives nothing, so that time does not count as silence.
    if (socket.isPaused) heardAt = clock.monotonic();
    const left = heardAt + SILENCE_MS_MAX - clock.monotonic();
    if (left <= 0) socket.terminate();
    else cancel = clock.after(left, look);
  };
  // A connection without a subscription gets only pings while it is idle.
  for (const event of ['message', 'ping'])
    socket.on(event, () => {
      heardAt = clock.monotonic();
    });
  look();
  return () => cancel();
}
