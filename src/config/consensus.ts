/** Settings that choose who leads. `docs/modes.md` has the table of their combinations. */
import { setting } from './setting.ts';
import { duration, flag, reader } from './values.ts';
import type { Milliseconds } from '../base/time.ts';

export const CONSENSUS_MODES = ['raft', 'bully', 'hybrid'] as const;
export type ConsensusMode = (typeof CONSENSUS_MODES)[number];

const mode = reader(`one of ${CONSENSUS_MODES.join(', ')}`, (text) =>
  CONSENSUS_MODES.find((each) => each === text.toLowerCase()),
);

export const CONSENSUS_SETTINGS = {
  CONSENSUS_MODE: setting({
    comment:
      'Who leads: raft (the winner of an election), bully (the highest node id) or hybrid (raft, then bully); default: raft',
    example: 'bully',
    fallback: undefined,
    schema: mode.optional(),
    source: ['CONSENSUS_MODE'],
  }),
  RAFT_ENABLED: setting({
    comment: 'If off, the mode is bully whatever CONSENSUS_MODE says; the log is still replicated',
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

export interface ConsensusConfig {
  /** The mode in force. */
  readonly mode: ConsensusMode;
  /** Whether a setting chose the mode. */
  readonly isChosen: boolean;
  readonly leaseMs: Milliseconds;
  readonly fallbackAfterMs: Milliseconds;
}

interface ConsensusValues {
  readonly CONSENSUS_MODE: ConsensusMode | undefined;
  readonly RAFT_ENABLED: boolean;
  readonly P2P_LEADER_LEASE: Milliseconds;
  readonly FALLBACK_AFTER: Milliseconds;
}

export function consensusOf(values: ConsensusValues): ConsensusConfig {
  const chosen = values.RAFT_ENABLED ? values.CONSENSUS_MODE : 'bully';
  return Object.freeze({
    mode: chosen ?? 'raft',
    isChosen: chosen !== undefined,
    leaseMs: values.P2P_LEADER_LEASE,
    fallbackAfterMs: values.FALLBACK_AFTER,
  });
}
