/**
 * The leader's queue. One transaction of a group is under way at a time, and the proposals that arrive meanwhile share
 * the next one. The number of transactions therefore stays the same as the load grows.
 */
import { Deque } from '../../base/deque.ts';
import type { Traffic } from '../../log/format/traffic.ts';
import { Backpressure } from '../../log/write/backpressure.ts';
import type { EngineRefusal, ProposalResult } from '../engine.ts';
import type { HeadWriter, WriteResult } from './head-writer.ts';
import type { Head, HeadFields } from './layout.ts';
import type { LocalLog } from './local-log.ts';

/** The most bytes of frames in a block, unless it is a single frame. etcd takes requests of 1.5 MiB by default. */
const BLOCK_BYTES = 1024 * 1024;
/** New work is refused while etcd holds this many bytes of a group that too few nodes have copied. */
const UNTRIMMED_BYTES_MAX = 256 * 1024 * 1024;
const UNKNOWN: ProposalResult = { kind: 'unknown' };

export interface AppenderOptions {
  readonly writer: HeadWriter;
  readonly local: LocalLog;
  /** Returns the head if this node leads. */
  readonly led: () => Head | undefined;
  readonly yieldTurn: () => Promise<void>;
  /** Called when a transaction did not succeed, so that the known head may be out of date. */
  readonly onDoubt: () => void;
  readonly onFault: (fault: Error) => void;
}

interface Proposal {
  readonly frame: Buffer;
  readonly answer: (result: ProposalResult) => void;
}

export type Trim = Pick<HeadFields, 'trimmed' | 'freed'>;
export type Resignation = Pick<HeadFields, 'successor' | 'why'>;

export class Appender {
  readonly #options: AppenderOptions;
  readonly #queue = new Deque<Proposal>();
  readonly #backpressure = new Backpressure();
  /** The proposals of the transaction under way. */
  #sent: readonly Proposal[] = [];
  #trim: Trim | undefined;
  #resignation: Resignation | undefined;
  #draining: Promise<void> | undefined;

  constructor(options: AppenderOptions) {
    this.#options = options;
  }

  get isIdle(): boolean {
    return this.#draining === undefined;
  }

  get resignation(): Resignation | undefined {
    return this.#resignation;
  }

  admits({ written, freed }: HeadFields, traffic: Traffic, bytes: number): boolean {
    const hasRoom = written - freed < UNTRIMMED_BYTES_MAX && this.#options.local.hasRoom;
    return (hasRoom || traffic === 'control') && this.#backpressure.admits(traffic, bytes);
  }

  /** Resolves when the entry is committed and applied on this node. */
  propose(frame: Buffer): Promise<ProposalResult> {
    return new Promise((answer) => {
      this.#queue.push({ frame, answer });
      this.#backpressure.add(1, frame.length);
      this.#draining ??= this.#drain();
    });
  }

  /** Deletes blocks with the next transaction. */
  trim(trim: Trim): void {
    this.#trim = trim;
    this.#draining ??= this.#drain();
  }

  /** Gives up leadership after the queued proposals. Resolves when that has been tried. */
  resign(resignation: Resignation): Promise<void> {
    this.#resignation = resignation;
    return (this.#draining ??= this.#drain());
  }

  stop(): void {
    this.#refuseQueued('shutting-down');
    for (const { answer } of this.#sent) answer(UNKNOWN);
  }

  async #drain(): Promise<void> {
    // The proposals of one event-loop turn share a transaction.
    await this.#options.yieldTurn();
    try {
      while (this.#hasWork) await this.#send();
    } catch (fault) {
      this.stop();
      this.#options.onFault(fault as Error);
    }
    this.#draining = undefined;
  }

  get #hasWork(): boolean {
    return this.#queue.length > 0 || this.#trim !== undefined || this.#resignation !== undefined;
  }

  async #send(): Promise<void> {
    const head = this.#options.led();
    if (head === undefined) return this.#refuseQueued('no-leader');
    const batch = this.#takeBatch();
    const { fields: from, value: expected } = head;
    const set = { ...this.#takeTrim(from), ...this.#dueResignation() };
    const frames = batch.map(({ frame }) => frame);
    this.#sent = batch;
    const result = await this.#options.writer.write({
      expected,
      from,
      set,
      frames,
      conditions: [],
    });
    this.#sent = [];
    if (set.leader !== undefined) this.#resignation = undefined;
    if (result === 'written') void this.#answer(batch, from);
    else this.#fail(batch, result);
  }

  #takeBatch(): readonly Proposal[] {
    const batch: Proposal[] = [];
    let bytes = 0;
    do {
      const next = this.#queue.shift();
      if (next === undefined) break;
      batch.push(next);
      bytes += next.frame.length;
    } while (bytes + this.#nextBytes <= BLOCK_BYTES);
    this.#backpressure.remove(batch.length, bytes);
    return batch;
  }

  get #nextBytes(): number {
    return this.#queue.at(0)?.frame.length ?? 0;
  }

  #takeTrim({ trimmed }: HeadFields): Partial<HeadFields> {
    const trim = this.#trim;
    this.#trim = undefined;
    return trim !== undefined && trim.trimmed > trimmed ? trim : {};
  }

  #dueResignation(): Partial<HeadFields> {
    const isDue = this.#resignation !== undefined && this.#queue.length === 0;
    return isDue ? { ...this.#resignation, leader: '', lease: '' } : {};
  }

  async #answer(batch: readonly Proposal[], { index, term }: HeadFields): Promise<void> {
    const isApplied = await this.#options.local.whenApplied(index + batch.length);
    for (const [place, { answer }] of batch.entries())
      answer(isApplied ? { kind: 'committed', index: index + 1 + place, term } : UNKNOWN);
  }

  /** Answers a batch that was not written. The queue is refused too, so that no proposal overtakes an earlier one. */
  #fail(batch: readonly Proposal[], result: Exclude<WriteResult, 'written'>): void {
    for (const { answer } of batch) answer(failureOf(result, batch.length));
    this.#refuseQueued('no-leader');
    this.#options.onDoubt();
  }

  #refuseQueued(code: EngineRefusal): void {
    while (this.#queue.length > 0)
      for (const { answer } of this.#takeBatch()) answer({ kind: 'refused', code });
    this.#trim = undefined;
    this.#resignation = undefined;
  }
}

function failureOf(result: Exclude<WriteResult, 'written'>, entries: number): ProposalResult {
  if (result === 'unknown') return UNKNOWN;
  if (result === 'refused') return { kind: 'refused', code: 'no-leader' };
  // An etcd with a lowered request limit may take these entries in smaller batches.
  return { kind: 'refused', code: entries === 1 ? 'too-large' : 'backpressure' };
}
