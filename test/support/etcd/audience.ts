/** Clients that write and read during faults, and a subscriber. Afterwards, what they saw is checked. */
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { until } from '../condition.ts';
import { temporaryFolder } from '../folder.ts';
import { Clients, entryOf } from '../linearizability/clients.ts';
import { readHistory, Recorder } from '../linearizability/history.ts';
import { findInversion } from '../linearizability/log-order.ts';
import { modelOf } from '../linearizability/models/models.ts';
import { tellVerdict } from '../linearizability/picture.ts';
import { check } from '../linearizability/verdict.ts';
import type { ClusterProcesses } from '../processes/cluster-processes.ts';

/** Enough responses to include many writes. */
const RESPONSES = 40;

export class Audience {
  readonly #cluster: ClusterProcesses;
  readonly #file: string;
  readonly #recorder: Recorder;
  readonly #clients: Clients;
  /** The indexes that the subscriber received, in order. */
  readonly #received: number[] = [];
  #streamError: unknown;

  private constructor(cluster: ClusterProcesses, file: string, recorder: Recorder) {
    this.#cluster = cluster;
    this.#file = file;
    this.#recorder = recorder;
    const load = { seed: 1, clients: 8, objects: 24, leaseMs: 4_000, paceMs: 60 };
    this.#clients = Clients.start({ ...load, recorder, urls: () => this.#urls });
    const ending = new AbortController();
    this.#follow(ending.signal).catch((error: unknown) => (this.#streamError = error));
    onTestFinished(() => {
      ending.abort();
      return this.#clients.stop();
    });
  }

  /** The nodes must keep their HTTP ports when they restart. */
  static async of(cluster: ClusterProcesses): Promise<Audience> {
    const file = join(await temporaryFolder(), 'history.ndjson');
    return new Audience(cluster, file, await Recorder.open(file));
  }

  /** Waits until the clients get further responses, and the subscriber further entries. */
  async progress(after: string): Promise<void> {
    const [answers, entries] = [this.#clients.tally.answered, this.#received.length];
    await until(`answers after ${after}`, () => this.#clients.tally.answered > answers + RESPONSES);
    await until(`entries after ${after}`, () => this.#lastReceived() > entries);
  }

  /** Stops the clients. Expects a linearizable history, equal digests, and a stream without a gap. */
  async judge(): Promise<void> {
    await this.#clients.stop();
    await this.#recorder.close();
    const operations = await readHistory(this.#file);
    const verdict = check(operations, modelOf);
    expect(verdict.kind, tellVerdict(verdict)).toBe('linearizable');
    expect(findInversion(operations, entryOf)).toBeUndefined();
    const { index } = await this.#cluster.agreed();
    await until('the subscriber has every entry', () => this.#lastReceived() >= index);
    expect(this.#received).toEqual(this.#received.map((_, at) => at + 1));
  }

  get #urls(): readonly string[] {
    return this.#cluster.ids.flatMap((id) => {
      const node = this.#cluster.node(id);
      return node.output.includes('"msg":"listening"') ? [node.url] : [];
    });
  }

  #lastReceived(): number {
    if (this.#streamError !== undefined) throw this.#streamError as Error;
    return this.#received.at(-1) ?? 0;
  }

  async #follow(signal: AbortSignal): Promise<void> {
    for await (const { index } of connect(this.#urls).subscribe({ after: 0, signal }))
      this.#received.push(index);
  }
}
