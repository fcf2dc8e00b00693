/** The engine of a sealed group: it delivers the log up to the seal, and then needs no leader, no peer and no timer. */
import type { Log } from '../../log/log.ts';
import { NO_MEMBERS } from '../../log/format/members.ts';
import { splitFrames } from '../../log/format/split-frames.ts';
import type { SealedLogRow } from '../../projections/groups/sealed-logs.ts';
import type { ConfigurationChange, Engine, EngineStatus } from '../engine.ts';
import type { StartEngine } from '../start-engine.ts';

const FIXED: ConfigurationChange = {
  kind: 'refused',
  code: 'fixed',
  reason: 'the group is sealed',
};

/** The log must hold the seal. */
export function startSealed(log: Log, row: SealedLogRow): StartEngine {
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
    // Its time stands still, so queries answer as they did at the seal.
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
