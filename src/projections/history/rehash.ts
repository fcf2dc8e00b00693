/** Computes the leaves of a log's Merkle tree from its entries, for an audit. */
import type { AuditEntry, AuditRecord } from '../../log/format/audit-record.ts';
import { decodeEntry } from '../../log/format/command.ts';
import { leafOf } from '../../log/proofs/entry-proof.ts';
import type { Tree } from '../../log/proofs/tree.ts';
import { StateMachine } from '../state-machine/state-machine.ts';
import { restoreSnapshot } from '../state-machine/snapshot.ts';
import type { AuditSource, Progress } from './audit-source.ts';
import { AUDIT_OPTIONS } from './replay.ts';

/** Appends the entries up to `last` to the tree. Stops before the first entry that is missing or damaged. */
export async function rehash(
  source: AuditSource,
  tree: Tree,
  last: number,
  progress: Progress,
): Promise<void> {
  for await (const { index, frame, outcome } of entriesIn(source, tree.next, last)) {
    if (outcome === undefined) return rehashByReplay(source, tree, last, progress);
    tree.append(leafOf({ frame, outcome }));
    progress(index);
  }
}

/** Decides the entries whose outcomes were not recorded. A node that is killed has not stored its newest outcomes. */
async function rehashByReplay(
  source: AuditSource,
  tree: Tree,
  last: number,
  progress: Progress,
): Promise<void> {
  const machine = await machineBefore(source, tree.next);
  for await (const seen of entriesIn(source, machine.position.index + 1, last)) {
    const outcome = outcomeOf(machine, seen);
    if (seen.index < tree.next) continue;
    tree.append(leafOf({ frame: seen.frame, outcome }));
    progress(seen.index);
  }
}

/** Restores the newest intact snapshot below an index. Returns an empty state if there is none. */
async function machineBefore(
  { projections, snapshots }: AuditSource,
  index: number,
): Promise<StateMachine> {
  for (const snapshot of snapshots.filter((each) => each.index < index).toReversed()) {
    const machine = new StateMachine({ projections, ...AUDIT_OPTIONS });
    const isIntact = await restoreSnapshot(machine, snapshot.content()).then(
      () => true,
      () => false,
    );
    if (isIntact) return machine;
  }
  return new StateMachine({ projections, ...AUDIT_OPTIONS });
}

function outcomeOf(machine: StateMachine, { frame, outcome }: AuditEntry): Uint8Array {
  const entry = decodeEntry(frame);
  if (outcome === undefined) return machine.apply(entry).outcomeBytes;
  machine.applyRecorded(entry, outcome);
  return outcome;
}

/** Yields consecutive intact entries. */
async function* entriesIn(
  source: AuditSource,
  from: number,
  last: number,
): AsyncGenerator<AuditEntry> {
  let next = from;
  for await (const records of source.read(from)) {
    const entries = records.filter(isEntry);
    const run = entries.filter(({ index }, at) => index === next + at && index <= last);
    yield* run;
    next += run.length;
    if (run.length < entries.length) return;
  }
}

function isEntry(record: AuditRecord): record is AuditEntry {
  return record.kind === 'entry';
}
