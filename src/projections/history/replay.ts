/**
 * Rebuilds the state from the log, starting from an empty state or from a snapshot. Recorded outcomes are folded
 * unchanged. If an outcome was not recorded, or if `redecide` is set, the rules decide the entry again under the
 * version in force at its index.
 *
 * ```
 *  audit records ─▶ fold ──┬── checkpoint reached ──▶ record the roots
 *                          ├── different outcome ───▶ stop: difference
 *                          └── damage, gap, throw ──▶ stop: broken
 * ```
 */
import { decodeEntry, type Entry } from '../../log/format/command.ts';
import { NO_MEMBERS } from '../../log/format/members.ts';
import type { AuditEntry, AuditRecord } from '../../log/format/audit-record.ts';
import {
  type AppliedEntry,
  StateMachine,
  type StateMachineOptions,
} from '../state-machine/state-machine.ts';
import { decodeOutcome } from '../state-machine/stored-outcome.ts';
import type { Outcome } from '../state-machine/outcome.ts';
import type { ReadonlyTables } from '../state-machine/projection.ts';
import {
  cutSnapshot,
  encodeSnapshot,
  restoreSnapshot,
  type SnapshotRoots,
} from '../state-machine/snapshot.ts';
import { type AgreedRoot, agreedRoot } from './agreed-root.ts';
import type { AuditSource, Progress, AuditSnapshot } from './audit-source.ts';

export interface ReplayOptions {
  /** The snapshot to start from, or undefined to start at the first entry. */
  readonly start: AuditSnapshot | undefined;
  /** The last index to fold. */
  readonly until: number;
  /** If true, every entry is decided again and compared with its recorded outcome. */
  readonly redecide: boolean;
  /** Indices at which to record the state roots. */
  readonly checkpoints: ReadonlySet<number>;
  readonly progress: Progress;
}

/** The reason why a replay stopped early. */
export type ReplayStop =
  | {
      readonly kind: 'difference';
      readonly index: number;
      readonly entry: Entry;
      readonly recorded: Outcome;
      readonly decided: Outcome;
    }
  | { readonly kind: 'broken'; readonly index: number; readonly problem: string };

export interface ReplayResult {
  /** Index of the state from which the replay started. */
  readonly after: number;
  /** The last index that was folded. */
  readonly index: number;
  readonly entries: number;
  /** Number of entries that were decided again, because their outcome was not recorded or `redecide` was set. */
  readonly decided: number;
  readonly skipped: number;
  readonly faults: number;
  readonly state: SnapshotRoots;
  readonly tables: ReadonlyTables;
  readonly checkpoints: ReadonlyMap<number, SnapshotRoots>;
  /** Roots from the `state_root` entries that were replayed, oldest first. */
  readonly agreed: readonly AgreedRoot[];
  readonly stop: ReplayStop | undefined;
}

/** Returns the digest and the root of each projection, as a snapshot of the current state would record them. */
export function stateRoots(machine: StateMachine): SnapshotRoots {
  const nobody = { group: '', incarnation: 0, configuration: NO_MEMBERS };
  const encoding = encodeSnapshot(cutSnapshot(machine), nobody);
  let step = encoding.next();
  while (step.done !== true) step = encoding.next();
  return step.value;
}

/**
 * State machine options for audits. An audit reads each entry once and never goes back, so only the open entry needs
 * undo records.
 */
export const AUDIT_OPTIONS: Pick<StateMachineOptions, 'undo' | 'keepsPages'> = {
  undo: { entries: 0, bytes: 0 },
  keepsPages: false,
};

/**
 * Returns a state machine restored from the snapshot, or an empty one if there is no snapshot.
 * @throws if the snapshot is unusable.
 */
async function machineAt(
  { projections }: AuditSource,
  snapshot: AuditSnapshot | undefined,
): Promise<StateMachine> {
  const machine = new StateMachine({ projections, ...AUDIT_OPTIONS });
  if (snapshot !== undefined) await restoreSnapshot(machine, snapshot.content());
  return machine;
}

export async function replay(evidence: AuditSource, options: ReplayOptions): Promise<ReplayResult> {
  const folding = new Replayer(await machineAt(evidence, options.start), options);
  for await (const sightings of evidence.read(folding.index + 1)) {
    for (const sighting of sightings) folding.take(sighting);
    options.progress(folding.index);
    if (!folding.wantsMore) break;
  }
  return folding.finish();
}

class Replayer {
  readonly #machine: StateMachine;
  readonly #options: ReplayOptions;
  readonly #after: number;
  readonly #checkpoints = new Map<number, SnapshotRoots>();
  readonly #agreed: AgreedRoot[] = [];
  #decided = 0;
  #stop: ReplayStop | undefined;

  constructor(machine: StateMachine, options: ReplayOptions) {
    this.#machine = machine;
    this.#options = options;
    this.#after = machine.position.index;
    this.#noteRoots();
  }

  get index(): number {
    return this.#machine.position.index;
  }

  get wantsMore(): boolean {
    return this.#stop === undefined && this.index < this.#options.until;
  }

  take(sighting: AuditRecord): void {
    if (!this.wantsMore || isMetadataDamage(sighting)) return;
    const broken = this.#brokenBy(sighting);
    if (broken !== undefined) this.#break(broken);
    else this.#fold(sighting as AuditEntry);
  }

  finish(): ReplayResult {
    const { index, skipped, faults } = this.#machine.position;
    return {
      after: this.#after,
      index,
      entries: index - this.#after,
      decided: this.#decided,
      skipped,
      faults,
      state: stateRoots(this.#machine),
      tables: this.#machine.tables,
      checkpoints: this.#checkpoints,
      agreed: this.#agreed,
      stop: this.#stop,
    };
  }

  #brokenBy(sighting: AuditRecord): string | undefined {
    if (sighting.kind === 'damage') return sighting.reason;
    return sighting.index === this.index + 1 ? undefined : `entry ${sighting.index} follows`;
  }

  #break(problem: string): void {
    this.#stop = { kind: 'broken', index: this.index + 1, problem };
  }

  #fold(seen: AuditEntry): void {
    try {
      const applied = this.#settle(decodeEntry(seen.frame), seen.outcome);
      this.#agreed.push(...agreedRootsOf(applied));
    } catch (error) {
      // The state machine catches errors from rules, so the recorded data either cannot be folded or needs a newer
      // build.
      this.#break((error as Error).message);
      return;
    }
    this.#noteRoots();
  }

  #noteRoots(): void {
    if (this.#options.checkpoints.has(this.index))
      this.#checkpoints.set(this.index, stateRoots(this.#machine));
  }

  #settle(entry: Entry, recorded: Uint8Array | undefined): AppliedEntry {
    if (recorded !== undefined && !this.#options.redecide)
      return this.#machine.applyRecorded(entry, recorded);
    this.#decided += 1;
    const applied = this.#machine.apply(entry);
    if (recorded !== undefined) this.#compare(applied, recorded);
    return applied;
  }

  #compare({ entry, outcome, outcomeBytes }: AppliedEntry, recorded: Uint8Array): void {
    if (sameBytes(outcomeBytes, recorded)) return;
    this.#stop = {
      kind: 'difference',
      index: entry.index,
      entry,
      recorded: decodeOutcome(recorded, entry.data),
      decided: outcome,
    };
  }
}

/** Returns the roots of an applied `state_root` entry. Returns an empty list for a refused entry or another type. */
function agreedRootsOf({ entry, outcome }: AppliedEntry): readonly AgreedRoot[] {
  if (entry.type !== 'state_root' || outcome.kind !== 'applied') return [];
  return [agreedRoot(entry)];
}

/** Reports whether the damage affects only metadata, which leaves the entries readable. */
function isMetadataDamage(sighting: AuditRecord): boolean {
  return sighting.kind === 'damage' && sighting.what === 'record';
}

function sameBytes(one: Uint8Array, other: Uint8Array): boolean {
  return Buffer.compare(one, other) === 0;
}
