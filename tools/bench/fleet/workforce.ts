/** Workers of the exported client with its defaults, a producer that keeps half of them busy, and a record of each item. */
import type { Clock } from '../../../src/base/time.ts';
import { type Client, connect, type WorkEvent } from '../../../src/client/client.ts';
import type { Environment } from '../../../src/client/connection/environment.ts';
import { seeded } from '../../../test/support/random.ts';

/** An item runs for half to one and a half times this long, so most items extend their lease once. */
export const ITEM_SECONDS = 30;
const BUSY_SHARE = 0.5;
const BATCH_ITEMS = 50;

interface Item {
  readonly addedAt: number;
  readonly runMs: number;
  /** The time from the call of `add` to the first call of a handler. */
  waitedMs: number | undefined;
  starts: number;
  isCompleted: boolean;
}

export class Workforce {
  readonly size: number;
  /** Errors of workers and of the producer, and leases that were lost. */
  readonly errors: string[] = [];
  readonly #connect: () => Client;
  readonly #clock: Clock;
  readonly #producer: Client;
  readonly #random = seeded(1);
  readonly #items: Item[] = [];
  readonly #connectedAt: number[];
  readonly #running = new Set<() => void>();
  readonly #stops: (() => Promise<void>)[] = [];
  #cancelAdd = (): void => undefined;
  #isFinishing = false;

  constructor(
    size: number,
    urls: readonly string[],
    environment: Partial<Environment> & Pick<Environment, 'clock'>,
  ) {
    this.size = size;
    // A client with an environment of its own shares no connection with other clients.
    this.#connect = () => connect(urls, { environment });
    this.#clock = environment.clock;
    this.#producer = this.#connect();
    this.#connectedAt = Array.from({ length: size }, () => Number.NEGATIVE_INFINITY);
  }

  get itemsPerSecond(): number {
    return (this.size * BUSY_SHARE) / ITEM_SECONDS;
  }

  get added(): number {
    return this.#items.length;
  }

  get startedTwice(): number {
    return this.#items.filter(({ starts }) => starts > 1).length;
  }

  get unfinished(): number {
    return this.#items.filter(({ isCompleted }) => !isCompleted).length;
  }

  /** The number of workers that have opened a websocket since this time. */
  connectedSince(time: number): number {
    return this.#connectedAt.filter((at) => at >= time).length;
  }

  /** Returns the sorted waits of the items with these numbers. An item that has not started has waited infinitely. */
  waits(from: number, to: number): readonly number[] {
    return this.#items
      .slice(from, to)
      .map(({ waitedMs = Number.POSITIVE_INFINITY }) => waitedMs)
      .sort((one, other) => one - other);
  }

  start(): void {
    for (let position = 0; position < this.size; position++) {
      const stop = new AbortController();
      const ended = this.#connect()
        .work({}, ({ work_id }) => this.#handle(work_id), {
          node_id: `worker-${position}`,
          signal: stop.signal,
          onEvent: (event) => this.#record(position, event),
        })
        .catch((error: unknown) => this.#recordError(error));
      this.#stops.push(() => {
        stop.abort();
        return ended;
      });
    }
  }

  /** Makes half of the workers busy with items that are partly done, as in a fleet that has run for a while. */
  async fill(): Promise<void> {
    for (let left = this.size * BUSY_SHARE; left > 0; left -= BATCH_ITEMS) {
      const length = Math.min(left, BATCH_ITEMS);
      await this.#producer.work.addAll(Array.from({ length }, () => this.#newItem(this.#random())));
    }
  }

  /** Adds items one by one at a steady rate, without waiting for responses. */
  produce(): void {
    const [began, first] = [this.#clock.monotonic(), this.added];
    const add = (): void => {
      const due = first + ((this.#clock.monotonic() - began) / 1000) * this.itemsPerSecond;
      while (this.added < due)
        this.#producer.work
          .add(this.#newItem(1))
          .catch((error: unknown) => this.#recordError(error));
      this.#cancelAdd = this.#clock.after(1000 / this.itemsPerSecond, add);
    };
    add();
  }

  /** Stops the producer, and lets every handler return at once. */
  finishAll(): void {
    this.#cancelAdd();
    this.#isFinishing = true;
    for (const finish of this.#running) finish();
  }

  /** Returns the number of items that the service has recorded as completed. */
  async completedInService(): Promise<number> {
    const queue = await this.#producer.queues.get('default');
    return queue?.by_status.completed ?? 0;
  }

  async stop(): Promise<void> {
    this.finishAll();
    await Promise.all(this.#stops.map((stop) => stop()));
  }

  #newItem(shareLeft: number): { readonly work_id: string } {
    const runMs = shareLeft * (0.5 + this.#random()) * ITEM_SECONDS * 1000;
    const addedAt = this.#clock.monotonic();
    this.#items.push({ addedAt, runMs, waitedMs: undefined, starts: 0, isCompleted: false });
    return { work_id: String(this.added - 1) };
  }

  #handle(work_id: string): Promise<void> {
    const item = this.#items[Number(work_id)]!;
    item.waitedMs ??= this.#clock.monotonic() - item.addedAt;
    item.starts += 1;
    return new Promise((resolve) => {
      const finish = (): void => {
        cancel();
        this.#running.delete(finish);
        resolve();
      };
      const cancel = this.#clock.after(this.#isFinishing ? 0 : item.runMs, finish);
      this.#running.add(finish);
    });
  }

  #record(position: number, event: WorkEvent): void {
    const { kind, work_id, detail } = event;
    if (isWebsocketOpened(event)) this.#connectedAt[position] = this.#clock.monotonic();
    if (kind === 'completed') this.#items[Number(work_id)]!.isCompleted = true;
    if (kind === 'lost') this.#recordError(`a lease was lost: ${detail}`);
  }

  #recordError(error: unknown): void {
    this.errors.push(String(error));
  }
}

function isWebsocketOpened({ kind, detail = '' }: WorkEvent): boolean {
  return kind === 'connected' && !detail.endsWith('over HTTP');
}
