/** Clients that go on writing while nodes come and go: each item under its key, at whichever node answers. */
import { setTimeout as pause } from 'node:timers/promises';
import { connect, QuorateError } from '../../src/client/client.ts';
import { until } from '../support/condition.ts';

const AGAIN_MS = 50;
/** Leaves the cores to the nodes that are starting, and keeps the log short that each start replays. */
const BETWEEN_MS = 250;
/** What a client tries again: the answer was lost, or said that nobody could decide just then. */
const TRIED_AGAIN: ReadonlySet<number> = new Set([0, 409, 503, 504]);

export class Writers {
  /** Items that were acknowledged. */
  readonly written: string[] = [];
  readonly #urls: () => readonly string[];
  readonly #clients: readonly Promise<void>[];
  #isStopping = false;

  /** @param urls the nodes that run at the moment */
  constructor(clients: number, urls: () => readonly string[]) {
    this.#urls = urls;
    this.#clients = Array.from({ length: clients }, (_, place) => this.#write(place));
  }

  /** Resolves when another write has been acknowledged. */
  async advance(): Promise<void> {
    const { length } = this.written;
    await until('a write is acknowledged', () => this.written.length > length);
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#clients);
  }

  async #write(client: number): Promise<void> {
    for (let item = 1; !this.#isStopping; item += 1) {
      const work_id = `client-${client}-${item}`;
      for (let attempt = client; !(await this.#isWritten(work_id, attempt)); attempt += 1)
        await pause(AGAIN_MS);
      this.written.push(work_id);
      await pause(BETWEEN_MS);
    }
  }

  async #isWritten(work_id: string, attempt: number): Promise<boolean> {
    const urls = this.#urls();
    const url = urls[attempt % urls.length]!;
    try {
      await connect(url).work.add({ work_id }, { key: work_id, retry: false });
      return true;
    } catch (error) {
      if (error instanceof QuorateError && TRIED_AGAIN.has(error.status ?? 0)) return false;
      throw error;
    }
  }
}
