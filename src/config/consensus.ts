/** Settings that choose who leads. `docs/modes.md` has the table of their combinations. */
import { setting } from './setting.ts';
import { duration, flag, reader } from './values.ts';
import type { Milliseconds } from '../base/time.ts';

/** The modes in which Raft orders the entries. */
export const CONSENSUS_MODES = ['raft', 'bully', 'hybrid'] as const;
export type ConsensusMode = (typeof CONSENSUS_MODES)[number];

const ALL_MODES = [...CONSENSUS_MODES, 'etcd'] as const;

const mode = reader(`one of ${ALL_MODES.join(', ')}`, (text) =>
  ALL_MODES.find((each) => each === text.toLowerCase()),
);

export const CONSENSUS_SETTINGS = {
  CONSENSUS_MODE: setting({
    comment:
      'Who leads: raft (the winner of an election), bully (the highest node id), hybrid (raft, then bully) or etcd (the holder of a lease in etcd, which also orders the entries); default: raft',
    example: 'bully',
    fallback: undefined,
    schema: mode.optional(),
    source: ['CONSENSUS_MODE'],
  }),
  RAFT_ENABLED: setting({
    comment: 'If off, the mode is bully unless CONSENSUS_MODE is etcd; the log is still replicated',
    example: 'off',
    fallback: 'on',
    schema: flag,
    source: ['RAFT_ENABLED'],
  }),
  P2P_LEADER_LEASE: setting({
    comment: 'In the mode bully, how long a voter must have been reachable before it takes over',
    example: '60s',
    fallback: '30s',
    schema: duration(1_000, 3_600),
    source: ['P2P_LEADER_LEASE', 'P2P_LEADER_LEASE_DURATION'],
  }),
  FALLBACK_AFTER: setting({
    comment:
      'In the mode hybrid, the time without a leader after which the highest node id stands first',
    example: '30s',
    fallback: '10s',
    schema: duration(1_000, 3_600),
    source: ['FALLBACK_AFTER'],
  }),
};

/** How Raft chooses its leader. The mode etcd has `Config.etcd` instead, and leaves these at their defaults. */
export interface ConsensusConfig {
  /** The mode in force. */
  readonly mode: ConsensusMode;
  /** Whether a setting chose the mode. */
  readonly isChosen: boolean;
  readonly leaseMs: Milliseconds;
  readonly fallbackAfterMs: Milliseconds;
}

interface ConsensusValues {
  readonly CONSENSUS_MODE: (typeof ALL_MODES)[number] | undefined;
  readonly RAFT_ENABLED: boolean;
  readonly P2P_LEADER_LEASE: Milliseconds;
  readonly FALLBACK_AFTER: Milliseconds;
}

function chosenMode({ CONSENSUS_MODE, RAFT_ENABLED }: ConsensusValues): ConsensusMode | undefined {
  if (CONSENSUS_MODE === 'etcd') return undefined;
  return RAFT_ENABLED ? CONSENSUS_MODE : 'bully';
}

export function consensusOf(values: ConsensusValues): ConsensusConfig {
  const chosen = chosenMode(values);
  return Object.freeze({
    mode: chosen ?? 'raft',
    isChosen: chosen !== undefined,
    leaseMs: values.P2P_LEADER_LEASE,
    fallbackAfterMs: values.FALLBACK_AFTER,
  });
}
