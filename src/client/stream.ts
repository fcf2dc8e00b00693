/**
 * One websocket to one node, as an iterator of what the node says.
 *
 * While the caller is busy, the socket is paused: then the node notices a slow subscriber and reads from its disk at the
 * subscriber's pace. A node speaks at least every five seconds, so a longer silence is the end of the connection.
 */
import { on, once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import type { Clock, Milliseconds } from '../base/time.ts';
import type { Environment, Socket } from './environment.ts';
import { QuorateError } from './errors.ts';
import { failureAt, refusalOf } from './failures.ts';

/** A node that is behind waits up to ten seconds for the entries before it accepts. */
const HANDSHAKE_MS: Milliseconds = 12_000;
const SILENCE_MS_MAX: Milliseconds = 15_000;
/** The node closes with this when the token of the connection has been taken away, or has expired. */
const TOKEN_GONE = 4401;
/** Frames that are read ahead of the caller. */
const FRAMES_MAX = 16;

export interface Message {
  readonly kind: string;
  readonly [member: string]: unknown;
}

export interface StreamAddress {
  /** The node, as `http://…`. */
  readonly url: string;
  /** With its query. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
}

/** Ends when the connection does. @throws QuorateError where there is no connection */
export async function* messagesFrom(
  { dial, clock }: Pick<Environment, 'dial' | 'clock'>,
  { url, path, headers, signal }: StreamAddress,
): AsyncGenerator<Message> {
  const address = `${url.replace(/^http/, 'ws')}${path}`;
  const socket = dial(address, { headers, handshakeTimeout: HANDSHAKE_MS });
  const stopWatching = cutWhenSilent(socket, clock);
  // Before it is open: the first messages may come together with the acceptance.
  const frames = on(socket, 'message', {
    signal,
    close: ['close'],
    highWaterMark: FRAMES_MAX,
    lowWaterMark: 1,
  });
  const assertAccepted = watchEnd(socket, url);
  try {
    await opened(socket, url, signal);
    for await (const [data] of frames) yield messageIn(url, String(data));
    assertAccepted();
  } catch (error) {
    signal.throwIfAborted();
    throw failureAt(url, error);
  } finally {
    stopWatching();
    await frames.return?.();
    // Later errors of this socket do not matter.
    socket.on('error', () => undefined);
    socket.terminate();
  }
}

/** @returns to be called when the connection has ended; throws where another one would be refused */
function watchEnd(socket: Socket, url: string): () => void {
  let code: unknown;
  socket.once('close', (closedWith: unknown) => (code = closedWith));
  return () => {
    if (code !== TOKEN_GONE) return;
    const detail = `${url} no longer accepts the token; connect with a new one`;
    throw new QuorateError({ code: 'unauthenticated', status: 401, detail });
  };
}

/** Waits until the node accepts. @throws QuorateError what it says instead */
async function opened(socket: Socket, url: string, signal: AbortSignal): Promise<void> {
  const refused = new Promise<never>((_resolve, reject) => {
    socket.once('unexpected-response', (_request, response: IncomingMessage) => {
      text(response).then((body) => reject(refusalOf(url, response.statusCode ?? 0, body)), reject);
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

/** @returns what ends the watch */
function cutWhenSilent(socket: Socket, clock: Clock): () => void {
  let heardAt = clock.monotonic();
  let cancel = (): void => undefined;
  const look = (): void => {
    // Nothing is heard of a paused socket, and that is our own doing.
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
