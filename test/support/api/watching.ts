/** A client of a watch over a plain websocket. It records the items that it receives. */
import { WebSocket } from 'ws';
import { ChangesFrame, type WatchItem } from '../../../src/api/watch/frames.ts';
import { until } from '../condition.ts';

export type Rows = Map<string, Readonly<Record<string, unknown>>>;

export class Watching {
  readonly socket: WebSocket;
  readonly items: WatchItem[] = [];
  /** The frames that are not `changes`. */
  readonly others: { readonly kind: string; readonly problem?: unknown }[] = [];
  /** The index of the last `synced`. */
  synced = -1;
  longestFrame = 0;
  closeCode: number | undefined;

  constructor(url: string, paths: readonly string[], query = '', headers = {}) {
    const watched = paths.map((path) => `watch=${encodeURIComponent(path)}`);
    const search = [...watched, query].filter((part) => part !== '').join('&');
    this.socket = new WebSocket(`${url.replace('http', 'ws')}/v1/stream?${search}`, { headers });
    this.socket.on('message', (data: Buffer) => this.#take(data));
    this.socket.on('close', (code: number) => (this.closeCode = code));
    this.socket.on('error', () => undefined);
  }

  async reaches(index: number): Promise<this> {
    await until(`a watch is synced at ${index}`, () => {
      if (this.closeCode !== undefined) throw new Error(`closed: ${JSON.stringify(this.others)}`);
      return this.synced >= index;
    });
    return this;
  }

  async close(): Promise<void> {
    this.socket.terminate();
    await until('the socket is closed', () => this.closeCode !== undefined);
  }

  /** The items other than `synced`, such as `put w1` or `reset trimmed`. */
  get steps(): readonly string[] {
    return this.items.flatMap((item) => {
      if (item.kind === 'synced') return [];
      return `${item.kind} ${item.kind === 'reset' ? item.reason : item.key}`;
    });
  }

  /** Returns the mirror of a list after all items. */
  rows(list = 0): Rows {
    const rows: Rows = new Map();
    for (const item of this.items) if (!('list' in item) || item.list === list) apply(rows, item);
    return rows;
  }

  #take(data: Buffer): void {
    const frame = JSON.parse(data.toString()) as { kind: string };
    this.longestFrame = Math.max(this.longestFrame, data.length);
    if (frame.kind !== 'changes') return void this.others.push(frame);
    for (const item of ChangesFrame.parse(frame).items) {
      this.items.push(item);
      if (item.kind === 'synced') this.synced = item.index;
    }
  }
}

export function apply(rows: Rows, item: WatchItem): void {
  if (item.kind === 'put') rows.set(item.key, item.row);
  else if (item.kind === 'remove') rows.delete(item.key);
  else if (item.kind === 'reset') rows.clear();
}
