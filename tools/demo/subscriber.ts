/**
 * Subscribes to the entire log, and checks that the client resumes correctly after it loses its node. A skipped or
 * repeated index fails the demo.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { WebSocket } from 'ws';
import { connect, type LogEntry } from '../../src/client/client.ts';
import type { StreamEntry, Tally } from './tally.ts';

const POLL_MS = 20;
const CATCH_UP_MS_MAX = 120_000;
const ENTRIES = '{"kind":"entries"';

interface SubscriberOptions {
  readonly urls: readonly string[];
  readonly token: string;
  readonly tally: Tally;
}

export class Subscriber {
  gaps = 0;
  repeats = 0;
  connections = 0;
  /** The addresses of the nodes that have sent entries. */
  readonly heardFrom = new Set<string>();
  readonly #options: SubscriberOptions;
  readonly #closing = new AbortController();
  #last = 0;
  #socket: WebSocket | undefined;
  #running: Promise<void> | undefined;

  constructor(options: SubscriberOptions) {
    this.#options = options;
  }

  /** @param first the position in `urls` of the node to connect to first */
  start(first: number): void {
    const { urls, token } = this.#options;
    const environment = { dial: this.#dial.bind(this) };
    const client = connect([...urls.slice(first), ...urls.slice(0, first)], { token, environment });
    this.#running = this.#follow(client.subscribe({ after: 0, signal: this.#closing.signal }));
    // Prevent an unhandled rejection. `close` rethrows the error.
    this.#running.catch(() => undefined);
  }

  /** Breaks the connection, so that the client reconnects to the next node. */
  loseNode(): void {
    this.#socket?.terminate();
  }

  /** Waits until the entry at `index` has come. */
  async reaches(index: number): Promise<void> {
    const until = performance.now() + CATCH_UP_MS_MAX;
    while (this.#last < index) {
      if (performance.now() > until)
        throw new Error(`the subscriber is at ${this.#last} and never came to ${index}`);
      await pause(POLL_MS);
    }
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#running;
  }

  async #follow(entries: AsyncIterable<LogEntry>): Promise<void> {
    try {
      for await (const entry of entries) this.#entry(entry);
    } catch (error) {
      if (!this.#closing.signal.aborted) throw error;
    }
  }

  #dial(url: string, options: object): WebSocket {
    const socket = new WebSocket(url, options);
    socket.on('open', () => (this.connections += 1));
    socket.on('message', (data: Buffer) => {
      const start = data.subarray(0, ENTRIES.length).toString();
      if (start === ENTRIES) this.heardFrom.add(new URL(url).host);
    });
    this.#socket = socket;
    return socket;
  }

  #entry(entry: StreamEntry): void {
    if (entry.index <= this.#last) {
      this.repeats += 1;
      return;
    }
    this.gaps += entry.index - this.#last - 1;
    this.#last = entry.index;
    this.#options.tally.entry(entry);
  }
}
