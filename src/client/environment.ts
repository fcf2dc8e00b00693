/** The client's access to time, randomness, HTTP and websockets. Tests replace parts of it. */
import { randomUUID } from 'node:crypto';
import type { EventEmitter } from 'node:events';
import { hostname } from 'node:os';
import { WebSocket } from 'ws';
import type { Clock, Milliseconds } from '../base/time.ts';
import { realClock } from '../base/real-clock.ts';

/**
 * The subset of a websocket that the client uses. Declared here so that programs that import the client do not need the
 * types of `ws`.
 */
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
  /** Returns a random number in [0, 1). */
  readonly random: () => number;
  /** Returns a unique idempotency key. */
  readonly newKey: () => string;
  readonly fetch: typeof fetch;
  readonly dial: (url: string, options: DialOptions) => Socket;
  /** Runs a task after a delay, unless the process has ended by then. The timer does not keep the process alive. */
  readonly inBackground: (delay: Milliseconds, task: () => void) => void;
  /** Registers a task that runs on every SIGTERM. Returns a function that unregisters the task. */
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
