/**
 * Changes the head of a group, and appends a block, in one transaction that compares the head's value.
 *
 * ```
 *  transaction ─┬─ succeeds ─────────────────────────────────────────▶ written
 *               ├─ finds its own result ─────────────────────────────▶ written, by an earlier attempt
 *               ├─ finds another head ─┬─ at the first attempt ──────▶ refused
 *               │                      └─ later: the log tells ──────▶ written | refused | unknown
 *               └─ error ─▶ the same transaction again, for a while ─▶ unknown
 * ```
 *
 * After any error the transaction may have been applied, even after NOSPACE. No head occurs twice, so it is applied at
 * most once, and an attempt that was given up cannot displace a later one.
 */
import { sleep } from '../../base/sleep.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { stampFrame } from '../../log/format/frame.ts';
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import type { LogTime } from '../log-time.ts';
import { type Condition, EtcdError, type Operation, type Transaction } from './etcd-store.ts';
import type { Follower } from './follower.ts';
import {
  decodeHead,
  encodeBlock,
  encodeHead,
  hashOf,
  type Head,
  type HeadFields,
  nameOf,
} from './layout.ts';
import type { LocalLog } from './local-log.ts';
import type { EtcdRuntime } from './runtime.ts';

const RETRY_MS: Milliseconds = 40;
/** How long a transaction is repeated. It spans an election in etcd. */
const PATIENCE_MS: Milliseconds = 5_000;

export interface HeadWriterOptions {
  readonly runtime: EtcdRuntime;
  readonly log: Log;
  readonly group: GroupId;
  readonly clock: Clock;
  readonly time: LogTime;
  readonly local: LocalLog;
  readonly follower: Follower;
}

export interface HeadChange {
  /** The value that the head must have, or undefined if there must be none. */
  readonly expected: Buffer | undefined;
  readonly from: HeadFields;
  readonly set: Partial<HeadFields>;
  /** Unstamped frames. They are stamped in place. */
  readonly frames: readonly Buffer[];
  readonly conditions: readonly Condition[];
}

export type WriteResult = 'written' | 'refused' | 'too-large' | 'unknown';

interface Prepared {
  readonly transaction: Transaction;
  readonly next: Head;
  readonly change: HeadChange;
}

type Attempt = 'written' | 'conflict' | 'too-large' | 'error';

export class HeadWriter {
  readonly #options: HeadWriterOptions;
  readonly #name: string;
  #stopped = false;

  constructor(options: HeadWriterOptions) {
    this.#options = options;
    this.#name = nameOf(options.group);
  }

  /** Resolves to `written` once the entries are committed and the local log has been given them. */
  async write(change: HeadChange): Promise<WriteResult> {
    const prepared = this.#prepare(change);
    const first = await this.#attempt(prepared);
    if (first === 'error') return this.#repeat(prepared);
    return first === 'conflict' ? 'refused' : first;
  }

  stop(): void {
    this.#stopped = true;
  }

  #prepare(change: HeadChange): Prepared {
    const { from, set, frames, expected, conditions } = change;
    const key = this.#options.runtime.keys.head(this.#name);
    const base = { ...from, ...set, version: from.version + 1 };
    const [fields, puts] = frames.length === 0 ? [base, []] : this.#withBlock(base, frames);
    const next = encodeHead(fields);
    const own: Condition =
      expected === undefined ? { kind: 'absent', key } : { kind: 'value', key, value: expected };
    const transaction: Transaction = {
      conditions: [own, ...conditions],
      success: [...this.#deletions(from, fields), ...puts, { kind: 'put', key, value: next.value }],
      failure: [{ kind: 'get', key }],
    };
    return { transaction, next, change };
  }

  #withBlock(head: HeadFields, frames: readonly Buffer[]): [HeadFields, Operation[]] {
    const { runtime, time } = this.#options;
    const { term } = head;
    const at = time.stamp(term);
    let { index } = head;
    for (const frame of frames) stampFrame(frame, { term, index: ++index, at });
    const value = encodeBlock({ previous: head.hash, frames });
    const hash = hashOf(frames.at(-1) as Buffer);
    return [
      { ...head, index, hash, written: head.written + value.length },
      [{ kind: 'put', key: runtime.keys.block(this.#name, index), value }],
    ];
  }

  /** The range begins after the last trim, because etcd walks over deleted keys until they are compacted. */
  #deletions(from: HeadFields, { trimmed }: HeadFields): Operation[] {
    const { keys } = this.#options.runtime;
    if (trimmed <= from.trimmed) return [];
    const key = keys.block(this.#name, from.trimmed + 1);
    return [{ kind: 'delete', key, end: keys.block(this.#name, trimmed + 1) }];
  }

  async #attempt(prepared: Prepared): Promise<Attempt> {
    const { runtime } = this.#options;
    const result = await runtime.store.txn(prepared.transaction).catch((error: unknown) => {
      runtime.report(error);
      return error instanceof EtcdError && error.kind === 'too_large' ? 'too-large' : 'error';
    });
    if (typeof result === 'string') return result;
    const [found] = result.results.flat();
    return result.succeeded ? this.#take(prepared) : this.#compare(prepared, found?.value);
  }

  #compare(prepared: Prepared, found: Uint8Array | undefined): Attempt {
    if (found === undefined) return 'conflict';
    if (prepared.next.value.equals(found)) return this.#take(prepared);
    // Only a linearizable read may be the first to show a head, because it compares the head with the local log.
    const { follower } = this.#options;
    if (follower.head !== undefined) follower.observe(decodeHead(found));
    return 'conflict';
  }

  #take({ change: { from, frames }, next }: Prepared): 'written' {
    const { local, follower } = this.#options;
    if (frames.length > 0) local.accept({ previous: from.hash, frames });
    follower.observe(next);
    return 'written';
  }

  async #repeat(prepared: Prepared): Promise<WriteResult> {
    const { clock } = this.#options;
    const until = clock.monotonic() + PATIENCE_MS;
    let attempt: Attempt = 'error';
    while (attempt === 'error' && (await this.#mayRepeat(prepared, until)))
      attempt = await this.#attempt(prepared);
    return attempt === 'written' ? attempt : this.#lookUp(prepared);
  }

  async #mayRepeat({ change }: Prepared, until: Milliseconds): Promise<boolean> {
    const { clock } = this.#options;
    if (this.#stopped) return false;
    await sleep(clock, RETRY_MS);
    return this.#mayWrite && clock.monotonic() < until && !this.#hasMovedOn(change);
  }

  get #mayWrite(): boolean {
    return !this.#stopped && this.#options.runtime.session.lease !== undefined;
  }

  /** Reports whether the head is known to have changed, so that no attempt can succeed any more. */
  #hasMovedOn({ from }: HeadChange): boolean {
    const { head } = this.#options.follower;
    return head !== undefined && head.fields.version > from.version;
  }

  /** Finds out from the log whether an attempt without an answer was applied. */
  async #lookUp({ change, next }: Prepared): Promise<WriteResult> {
    const { follower } = this.#options;
    if (change.frames.length === 0 || !this.#hasMovedOn(change)) return 'unknown';
    if (follower.committed < next.fields.index) return 'refused';
    return this.#resultAt(next.fields).catch(() => 'unknown');
  }

  async #resultAt({ index, hash }: HeadFields): Promise<WriteResult> {
    const { follower, log, group } = this.#options;
    if (this.#stopped) return 'unknown';
    await follower.catchUp();
    await log.flush();
    const frame = await log.frame(group, index);
    if (frame === undefined) return 'unknown';
    return hashOf(frame) === hash ? 'written' : 'refused';
  }
}
