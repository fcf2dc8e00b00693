/** The client's access to time, randomness, HTTP and websockets. Tests replace parts of it. */
import { randomUUID } from 'node:crypto';
import type { EventEmitter } from 'node:events';
import { hostname } from 'node:os';
import { WebSocket } from 'ws';
import { type ProxyChoice, readProxyChoice } from '../../base/env-proxy.ts';
import { dialThrough } from '../../base/proxy-websocket.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { realClock } from '../../base/real-clock.ts';
import { createFetch } from './http-fetch.ts';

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

/** Returns HTTP and websockets that use the chosen proxies. Without a choice, HTTP is Node's own `fetch`. */
export function networkWith(choose: ProxyChoice | undefined): Pick<Environment, 'fetch' | 'dial'> {
  return {
    fetch: choose === undefined ? (...request) => fetch(...request) : createFetch(choose),
    dial: (url, options) =>
      dialThrough(choose, {
        url,
        timeout: options.handshakeTimeout,
        create: (route) => new WebSocket(url, { ...options, ...route, perMessageDeflate: false }),
      }),
  };
}

/** Like Node, the client reads the proxy variables once. */
const PROXIES = readProxyChoice(process);

/** Options of `connect` for a node that runs on this machine, where a proxy could not reach it. */
export const WITHOUT_PROXY =
  PROXIES === undefined ? {} : { environment: { fetch: networkWith(() => undefined).fetch } };

export const realEnvironment: Environment = {
  clock: realClock,
  random: Math.random,
  newKey: () => randomUUID(),
  ...networkWith(PROXIES),
  inBackground: (delay, task) => void setTimeout(task, delay).unref(),
  onTerminate: (task) => {
    process.on('SIGTERM', task);
    return () => process.off('SIGTERM', task);
  },
  hostName: () => hostname(),
};
