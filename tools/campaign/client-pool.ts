/**
 * Runs the clients of a campaign in a child process, so that they do not slow down the proxies between the nodes. The
 * parent sends the node URLs whenever they change, and the child reports its counters periodically.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import type { Tally } from '../../test/support/linearizability/clients.ts';

export interface ClientPoolOptions {
  readonly seed: number;
  readonly clients: number;
  readonly objects: number;
  /** The number of this campaign in its directory. Each campaign uses new objects. */
  readonly round: number;
  readonly leaseMs: number;
  /** A client's pause between two operations. */
  readonly paceMs: number;
  /** The path of the history file. */
  readonly history: string;
}

/** A message to the child process. A URL that is repeated in `urls` gets more requests. */
export type ParentMessage =
  { readonly kind: 'urls'; readonly urls: readonly string[] } | { readonly kind: 'stop' };

export type ChildMessage =
  | { readonly kind: 'tally'; readonly tally: Tally }
  | { readonly kind: 'over'; readonly failure: string | undefined };

/** How often the node URLs are checked for changes. */
const POLL_MS = 50;

export class ClientPool {
  readonly #child: ChildProcess;
  readonly #pollTimer: NodeJS.Timeout;
  /** Resolves when the clients have stopped, with an error message if they failed. */
  readonly #stopped: Promise<string | undefined>;
  #tally: Tally = { answered: 0, open: 0, nothing: new Map() };
  #sentUrls = '';

  constructor(options: ClientPoolOptions, urls: () => readonly string[]) {
    this.#child = fork(join(import.meta.dirname, 'client-process.ts'), [JSON.stringify(options)], {
      execArgv: ['--import', 'tsx'],
      serialization: 'advanced',
    });
    this.#stopped = new Promise((resolve) => {
      this.#child.on('message', (message: ChildMessage) => {
        if (message.kind === 'tally') this.#tally = message.tally;
        else resolve(message.failure);
      });
      this.#child.once('exit', (code) => resolve(`the clients ended by themselves, code ${code}`));
    });
    this.#sendUrls(urls());
    this.#pollTimer = setInterval(() => this.#sendUrls(urls()), POLL_MS);
  }

  get tally(): Readonly<Tally> {
    return this.#tally;
  }

  /** Stops the clients, and resolves when the history is written. Throws if a client failed. */
  async stop(): Promise<void> {
    this.#send({ kind: 'stop' });
    const failure = await this.#stopped;
    clearInterval(this.#pollTimer);
    if (this.#child.connected) this.#child.disconnect();
    if (failure !== undefined) throw new Error(failure);
  }

  #sendUrls(urls: readonly string[]): void {
    const joined = urls.join(' ');
    if (joined === this.#sentUrls) return;
    this.#sentUrls = joined;
    this.#send({ kind: 'urls', urls });
  }

  #send(message: ParentMessage): void {
    if (this.#child.connected) this.#child.send(message);
  }
}
