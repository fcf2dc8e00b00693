/** A real node with a heap of 256 MiB, and the ways to fill it. */
import { join } from 'node:path';
import { expect, onTestFailed } from 'vitest';
import type { Problem } from '../../src/api/wire/problem.ts';
import { temporaryFolder } from '../../test/support/folder.ts';
import type { NodeOptions, NodeProcess } from '../../test/support/processes/node-process.ts';
import { startNode } from '../../test/support/processes/fixtures.ts';
import { programIn } from '../../test/support/processes/quorate-command.ts';
import { memoryOf } from '../../test/support/processes/process-figures.ts';
import { releasedBuild } from '../../test/support/releases/released-build.ts';

const MIB = 1024 * 1024;
/** The limit of rows with this heap. */
export const LIMIT_BYTES = 72 * MIB;
const AFTER_COLLECTION = /Mark-Compact.*? -> ([\d.]+) /g;
const BATCH = { commands: 500, bytes: 400_000 };
const GROUPS_AT_ONCE = 50;

export type Command = readonly [type: string, data: object];

export interface Filling {
  /** Returns the commands of step `n`. */
  readonly step: (n: number) => readonly Command[];
  /** By default, steps continue until the node refuses a command. */
  readonly steps?: number;
  readonly group?: string;
  readonly hasKeys?: boolean;
}

export function times<Value>(length: number, make: (n: number) => Value): Value[] {
  return Array.from({ length }, (_, n) => make(n));
}

/** An identifier of the greatest length. */
export const long = (name: string | number): string => `${name}-`.padEnd(128, 'x');
export const names = (n: number, count = 100): string[] => times(count, (at) => long(`${n}.${at}`));

const flagsFor = (heapMib: number): string[] => [`--max-old-space-size=${heapMib}`, '--trace-gc'];

export class CappedNode {
  readonly #process: NodeProcess;
  #taken = 0;

  private constructor(started: NodeProcess) {
    this.#process = started;
    onTestFailed(() =>
      console.log(this.#process.output.match(/.*(?:FATAL|"err").*/)?.[0] ?? this.#heap()),
    );
  }

  static async start(settings: NodeOptions['settings'] = {}, heapMib = 256): Promise<CappedNode> {
    const flags = flagsFor(heapMib);
    const options = { directory: join(await temporaryFolder(), 'data'), flags, settings };
    return new CappedNode(await startNode(options));
  }

  /** Starts on a directory of an older release, so that rules version 1 stays in force. */
  static async startUpgraded(): Promise<CappedNode> {
    const directory = join(await temporaryFolder(), 'data');
    const released = await startNode({ directory, program: programIn(await releasedBuild()) });
    await released.stop();
    const options = { directory, flags: flagsFor(256) };
    return new CappedNode(await startNode(options));
  }

  get url(): string {
    return this.#process.url;
  }

  async get<Body>(path: string): Promise<Body> {
    const response = await fetch(this.url + path);
    expect(response.status).toBe(200);
    return (await response.json()) as Body;
  }

  async post<Body = Problem>(path: string, body: object, headers = {}): Promise<Body> {
    const response = await fetch(`${this.url}${path}?timeout=60s`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...headers },
      body: JSON.stringify(body),
    });
    return (await response.json()) as Body;
  }

  async do(type: string, data: object, group = 'main'): Promise<void> {
    const { detail, errors } = await this.post('/v1/commands', { type, data, group });
    expect(errors ?? detail).toBeUndefined();
  }

  async metric(name: string): Promise<number> {
    const text = await (await fetch(`${this.url}/metrics`)).text();
    return Number(new RegExp(`^quorate_${name} (.+)$`, 'm').exec(text)?.[1]);
  }

  /** The most memory that the process has had, outside the heap too. */
  async peakMib(): Promise<number> {
    return Math.round((await memoryOf(this.#process.pid)).peak);
  }

  /** @returns the first refusal; undefined if all steps were taken */
  async load(filling: Filling): Promise<Problem | undefined> {
    for (const batch of batchesOf(filling)) {
      const refusal = await this.#send(batch, filling);
      if (refusal !== undefined) return refusal;
    }
    return undefined;
  }

  /** Retries refused creations, because memory is freed when idle groups are unloaded. */
  async createGroups(count: number): Promise<void> {
    for (let from = 0; from < count; from += GROUPS_AT_ONCE) {
      const created = times(GROUPS_AT_ONCE, (n) => {
        const command = { type: 'create_job_raft', data: { job_id: `g${from + n}` } };
        return expect.poll(() => this.post('/v1/commands', command)).not.toHaveProperty('code');
      });
      await Promise.all(created);
    }
  }

  /** Waits until the node hosts `count` groups and none is still loading. */
  async untilGroupsWereOpened(count: number): Promise<void> {
    await expect
      .poll(() => this.get('/raft/status'), { interval: 1000, timeout: 240_000 })
      .toMatchObject({ group_counts: { hosted: count, waking: 0 } });
  }

  /** Checks that the node restarts from its log and then from a snapshot, and prints its memory use. */
  async startsAgain(): Promise<void> {
    const state = Math.round((await this.metric('state_bytes')) / MIB);
    const heaps = [await this.#restart()];
    expect(await this.post('/v1/raft/snapshot', {})).not.toHaveProperty('code');
    heaps.push(await this.#restart(), this.#heap());
    console.log(
      `${this.#taken} commands, state ${state} MiB, heap of each run ${heaps.join(', ')} MiB`,
    );
  }

  async killedDuring(meanwhile: () => Promise<void>): Promise<void> {
    await this.#process.kill();
    await meanwhile();
    await this.#process.start();
  }

  async #restart(): Promise<number> {
    const applied = await this.metric('applied_index');
    await this.#process.kill();
    const heap = this.#heap();
    await this.#process.start();
    expect(await this.metric('applied_index')).toBeGreaterThanOrEqual(applied);
    const { items } = await this.get<{ items: { group: string }[] }>('/v1/groups');
    for (const { group } of items) await this.get(`/v1/jobs?limit=1&group=${group}`);
    return heap;
  }

  /** Returns the largest heap size after a full garbage collection, in MiB. */
  #heap(): number {
    const sizes = [...this.#process.output.matchAll(AFTER_COLLECTION)].map(([, size]) =>
      Number(size),
    );
    return Math.round(Math.max(0, ...sizes));
  }

  async #send(
    batch: readonly Command[],
    { group, hasKeys }: Filling,
  ): Promise<Problem | undefined> {
    const commands = batch.map(([type, data]) => ({ type, data }));
    const headers = hasKeys === true ? { 'idempotency-key': long(this.#taken) } : {};
    const { results, ...refusal } = await this.post<{ results: { problem?: Problem }[] }>(
      '/v1/commands/batch',
      { group, commands },
      headers,
    );
    expect(refusal).toEqual({});
    const problems = results.flatMap(({ problem }) => problem ?? []);
    this.#taken += batch.length - problems.length;
    return problems[0];
  }
}

function* batchesOf({ step, steps = Number.POSITIVE_INFINITY }: Filling): Generator<Command[]> {
  const first = step(0);
  const size = Math.ceil(
    Math.min(BATCH.commands / first.length, BATCH.bytes / JSON.stringify(first).length),
  );
  for (let from = 0; from < steps; from += size)
    yield times(Math.min(size, steps - from), (n) => step(from + n)).flat();
}
