/**
 * Opens the log of a sealed group for reading, with a read-only engine. The first open on a node also completes the
 * log:
 *
 * ```
 *  (closed) ─▶ copy, if the seal is missing ─▶ replay ─▶ compare the digest with main ─▶ (sealed)
 * ```
 *
 * The two markers are stored in the hard state, as a vote for an invalid node id. They keep a restarted node with an
 * outdated `main` from treating the log as a live group, and they avoid verifying a log again at each start.
 */
import type { GroupId } from '../../log/format/group.ts';
import type { HardState } from '../../log/store/hard-state.ts';
import type { Log } from '../../log/log.ts';
import { decodeOutcomePage, firstOfPage } from '../../log/format/outcome-page.ts';
import type { Clock } from '../../base/time.ts';
import type { SealedLogRow } from '../../projections/groups/sealed-logs.ts';
import { projectionsOf } from '../../projections/registry.ts';
import type { NodeRpc } from '../transport/router.ts';
import { Group } from '../group/group.ts';
import { holdsSeal, CopyUnavailableError, SealedCopy } from './sealed-copy.ts';
import { NO_MEMBERS } from '../../log/format/members.ts';
import { splitFrames } from '../../log/format/frame.ts';
import type { ConfigurationChange, Engine, EngineStatus, StartEngine } from '../engine.ts';

export const CLOSED = '(closed)';
const SEALED = '(sealed)';
const NO_STATE: HardState = { term: 0, vote: '', commit: 0, members: [] };

/** Reports whether the log is permanently closed to writes by an engine. */
export function isClosed(log: Log, id: GroupId): boolean {
  const vote = log.hardState(id)?.vote;
  return vote === CLOSED || vote === SEALED;
}

export function isComplete(log: Log, row: SealedLogRow): boolean {
  return log.hardState(row)?.vote === SEALED && log.bounds(row).last >= row.sealed_index;
}

export interface SealedLogOptions {
  readonly log: Log;
  readonly clock: Clock;
  readonly id: GroupId;
  readonly row: SealedLogRow;
  /** The channel for requests to peers, or undefined for a standalone node. */
  readonly questions: NodeRpc | undefined;
  readonly peers: readonly string[];
  readonly isWanted: () => boolean;
  readonly yieldTurn: () => Promise<void>;
  readonly onError: (error: unknown) => void;
}

/** @throws CopyUnavailableError if neither this node nor any reachable peer has the log. */
export async function openSealed(options: SealedLogOptions): Promise<Group> {
  const { log, id, row } = options;
  if (isComplete(log, row)) return verifyDigest(await openReadOnly(options), row);
  if (!isClosed(log, id)) await mark(options, CLOSED);
  await copyIfMissing(options);
  const group = verifyDigest(await openReadOnly(options), row);
  await recordLastPage(log, group);
  await mark(options, SEALED);
  return group;
}

async function mark({ log, id, row }: SealedLogOptions, vote: string): Promise<void> {
  await log.flush();
  const state = log.hardState(id) ?? NO_STATE;
  // Use a new term, because a store may vote only once per term.
  const term = Math.max(state.term, row.sealed_term, log.bounds(id).lastTerm) + 1;
  await log.saveHardState(id, { ...state, term, vote });
}

async function copyIfMissing(options: SealedLogOptions): Promise<void> {
  const { log, id, row } = options;
  const copies = copiesOf(options);
  while (!(await holdsSeal(log, id, row))) {
    const copy = copies.shift();
    if (copy === undefined)
      throw new CopyUnavailableError(`no node that answers has the log of ${id.id}`);
    await copy.run().catch(options.onError);
  }
}

/** Returns the copy attempts in order. All peers are tried for the full log before any snapshot is accepted. */
function copiesOf({ questions, peers, row: seal, ...options }: SealedLogOptions): SealedCopy[] {
  if (questions === undefined) return [];
  return [false, true].flatMap((takesSnapshot) =>
    peers.map((peer) => new SealedCopy({ ...options, questions, seal, peer, takesSnapshot })),
  );
}

function openReadOnly({
  log,
  clock,
  id,
  row,
  yieldTurn,
  onError,
}: SealedLogOptions): Promise<Group> {
  return Group.open({
    id,
    log,
    clock,
    yieldTurn,
    isReadOnly: true,
    undo: { entries: 0, bytes: 0 },
    projections: projectionsOf(id.id),
    startEngine: startSealed(log, row),
    snapshotInterval: Number.POSITIVE_INFINITY,
    retention: { kind: 'all' },
    historyBytes: Number.POSITIVE_INFINITY,
    onFault: onError,
    onLoopError: (_loop, error) => onError(error),
  });
}

/**
 * Verifies the digest against the seal. A snapshot taken after the seal has a later digest, so it is covered only by
 * its own checksum.
 */
function verifyDigest(group: Group, { id, sealed_index, sealed_root }: SealedLogRow): Group {
  const { machine } = group;
  if (machine.position.index > sealed_index || machine.digest() === sealed_root) return group;
  throw new Error(
    `the log of ${id} does not lead to the digest that was recorded at its seal; read it at another node`,
  );
}

/**
 * Stores the last outcome page for offline audits. Keeps an existing page that is at least as long, because it may
 * include commands rejected after the seal.
 */
async function recordLastPage(log: Log, { id, machine }: Group): Promise<void> {
  const last = machine.unfinishedPage();
  if (last === undefined) return;
  const recorded = outcomesIn(await log.outcomePage(id, last.page));
  if (firstOfPage(last.page) + recorded <= machine.position.index)
    log.putOutcomePage(id, last.page, last.encoded);
}

function outcomesIn(page: Buffer | undefined): number {
  if (page === undefined) return 0;
  const read = decodeOutcomePage(page);
  return read.kind === 'page' ? read.outcomes.length : 0;
}

// The engine of a sealed group replays the log up to the seal. It needs no leader, peers or timers.

const FIXED: ConfigurationChange = {
  kind: 'refused',
  code: 'fixed',
  reason: 'the group is sealed',
};

/** Returns the starter for the read-only engine. The log must contain the seal. */
function startSealed(log: Log, row: SealedLogRow): StartEngine {
  return async ({ group, sink, applied, yieldTurn }) => {
    // A snapshot may have been taken just after the seal.
    const last = Math.max(applied, row.sealed_index);
    log.setCommitted(group, last);
    const chunks = applied < last ? log.read(group, applied + 1, { to: last }) : [];
    for await (const { frames } of chunks) {
      sink.committed(splitFrames(frames));
      await yieldTurn();
    }
    return engineOf(row, statusOf(row, last, log.floor(group).index));
  };
}

function engineOf({ sealed_at }: SealedLogRow, status: EngineStatus): Engine {
  return {
    leader: undefined,
    isLeader: false,
    propose: () => Promise.resolve({ kind: 'refused', code: 'sealed' }),
    read: () => Promise.resolve({ kind: 'at', index: status.commit_index }),
    change: () => Promise.resolve(FIXED),
    transfer: () => Promise.resolve(FIXED),
    digestOf: () => Promise.resolve(undefined),
    whilePaused: (work) => work(),
    report: () => ({ peers: [] }),
    status: () => status,
    members: () => NO_MEMBERS,
    // The clock is frozen, so queries return the same results as at the seal.
    now: () => sealed_at,
    wallClock: () => sealed_at,
    isQuiet: () => true,
    stop: () => Promise.resolve(),
  };
}

function statusOf(
  { sealed_term: term }: SealedLogRow,
  last: number,
  missing: number,
): EngineStatus {
  return {
    engine: 'solo',
    role: 'stopped',
    term,
    leader_id: undefined,
    commit_index: last,
    last_index: last,
    voters: [],
    learners: [],
    age_ms: 0,
    history: { state: missing === 0 ? 'whole' : 'trimmed', missing },
  };
}
