/** What a node answers to the requests and stream messages of a program of the last release. */
import { once } from 'node:events';
import { WebSocket } from 'ws';
import { type Request, REQUESTS } from './requests.ts';

export interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: unknown;
}

/** Headers that programs read. */
const HEADERS = /^(content-type|etag|retry-after|idempotency-replayed|quorate-.*)$/;

export async function answersOf(url: string): Promise<Readonly<Record<string, Answer>>> {
  const answers: Record<string, Answer> = {};
  for (const request of REQUESTS) answers[request.name] = await answerTo(url, request);
  return answers;
}

async function answerTo(url: string, { method, path, headers, body }: Request): Promise<Answer> {
  const content =
    body === undefined
      ? {}
      : { body: JSON.stringify(body), headers: { 'content-type': 'application/json', ...headers } };
  const response = await fetch(`${url}${path}`, { method: method ?? 'GET', ...content });
  const type = response.headers.get('content-type') ?? '';
  const text = await response.text();
  return {
    status: response.status,
    headers: Object.fromEntries([...response.headers].filter(([name]) => HEADERS.test(name))),
    body: type.includes('json') ? (JSON.parse(text) as unknown) : text,
  };
}

/** A connection: its query, what is sent, and how many frames come back besides those that tell of progress. */
interface Connection {
  readonly query: string;
  readonly sent: readonly unknown[];
  readonly frames: number;
}

/** In this order, behind `REQUESTS`: what they write has known places, too. */
const CONNECTIONS: Readonly<Record<string, Connection>> = {
  'every entry from the beginning': { query: 'after=0', sent: [], frames: 3 },
  'entries of some types': { query: 'after=0&type=acquire_*', sent: [], frames: 3 },
  'proposals and reads, without entries': {
    query: 'after=none',
    sent: [
      { kind: 'propose', ref: 1, type: 'acquire_lock', data: { name: 's1', owner: 'ann' } },
      { kind: 'propose', ref: 'two', type: 'acquire_lock', data: { name: 's1', owner: 'bob' } },
      { kind: 'get', ref: 3, path: '/v1/locks/s1' },
      { kind: 'get', ref: 4, path: '/v1/locks/none' },
      { kind: 'propose', ref: 5, type: 'add_work', data: { work_id: 's2' }, key: 'stream-1' },
    ],
    frames: 5,
  },
  'brief answers, in arrays': {
    query: 'after=none&answers=brief',
    sent: [
      [
        { kind: 'propose', ref: 1, type: 'acquire_lock', data: { name: 's3', owner: 'ann' } },
        { kind: 'propose', ref: 2, type: 'open_session', data: {} },
      ],
    ],
    frames: 1,
  },
  'a message that is wrong': { query: 'after=none', sent: [{ kind: 'shout' }], frames: 1 },
};

/** The frames of each connection, in order. */
export async function framesOf(url: string): Promise<Readonly<Record<string, readonly unknown[]>>> {
  const frames: Record<string, readonly unknown[]> = {};
  for (const [name, connection] of Object.entries(CONNECTIONS))
    frames[name] = await framesIn(url, connection);
  return frames;
}

async function framesIn(url: string, { query, sent, frames }: Connection): Promise<unknown[]> {
  const socket = new WebSocket(`${url.replace('http', 'ws')}/v1/stream?${query}`);
  const received: unknown[] = [];
  const enough = new Promise<void>((resolve, reject) => {
    socket.once('error', reject);
    socket.once('close', () => resolve());
    socket.on('message', (data: Buffer) => {
      const frame = JSON.parse(data.toString()) as { readonly kind?: string };
      // How often it comes is a matter of time.
      if (frame.kind !== 'progress') received.push(frame);
      if (received.length === frames) resolve();
    });
  });
  await Promise.race([once(socket, 'open'), enough]);
  // One after another: what is sent together may be answered together.
  for (const [place, message] of sent.entries()) {
    await untilReceived(received, place);
    socket.send(JSON.stringify(message));
  }
  await enough;
  socket.terminate();
  return received;
}

async function untilReceived(received: readonly unknown[], count: number): Promise<void> {
  while (received.length < count) await new Promise((resolve) => setTimeout(resolve, 2));
}
