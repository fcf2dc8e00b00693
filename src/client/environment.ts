/** The client's access to time, randomness, HTTP and websockets. Tests replace parts of it. */
import { randomUUID } from 'node:crypto';
import type { EventEmitter } from 'node:events';
import { hostname } from 'node:os';
import { WebSocket } from 'ws';
import type { Clock, Milliseconds } from '../base/time.ts';
import { realClock } from '../base/real-clock.ts';

/** The used part of a websocket. With it, programs that import the client need no types of `ws`. */
export interface Socket extends EventEmitter {
  readonly isPaused: boolean;
  pause(): void;
  resume(): void;
  send(text: string): void;
  terminate(): void;
}

interface DialOptions {
  readonly headers: Readonly<Record<string, string>>;
  readonly handshakeTimeout: Milliseconds;
}

export interface Environment {
  readonly clock: Clock;
  /** A number from 0 up to, but not including, 1. */
  readonly random: () => number;
  /** A unique idempotency key. */
  readonly newKey: () => string;
  readonly fetch: typeof fetch;
  readonly dial: (url: string, options: DialOptions) => Socket;
  /** Runs a task after a delay, unless the process has ended by then. The timer does not keep the process alive. */
  readonly inBackground: (delay: Milliseconds, task: () => void) => void;
  /** Calls a task at each request to end this process. @returns a function that removes the task */
  readonly onTerminate: (task: () => void) => () => void;
  readonly hostName: () => string;
}

export const realEnvironment: Environment = {
  clock: realClock,
  random: Math.random,
  newKey: randomUUID,
  fetch: (...request) => fetch(...request),
  dial: (url, options) => new WebSocket(url, { ...options, perMessageDeflate: false }),
  inBackground: (delay, task) => void setTimeout(task, delay).unref(),
  onTerminate: (task) => {
    process.on('SIGTERM', task);
    return () => process.off('SIGTERM', task);
  },
  hostName: hostname,
};
