/** The codes and messages for rejected membership changes and leadership transfers. */
import { type ChangeRefusal, type ConfigurationChange, VOTERS_MAX } from '../engine.ts';
import type { Refusal } from '../raft/core/input.ts';
import type { Settlement } from '../raft/pending-requests.ts';

interface RefusalText {
  readonly code: ChangeRefusal;
  readonly reason: string;
}

const REFUSAL_TEXTS: Readonly<Record<Refusal, RefusalText>> = {
  not_leader: { code: 'no-leader', reason: 'the leader has changed; try again' },
  no_leader: { code: 'no-leader', reason: 'there is no leader at the moment; try again' },
  transferring: {
    code: 'busy',
    reason: 'leadership is already being handed over; try again in a moment',
  },
  uncommitted_full: {
    code: 'busy',
    reason: 'too many entries wait to be committed; try again in a moment',
  },
  disk_failed: {
    code: 'no-leader',
    reason: 'the disk of the leader does not answer; try again when another node leads',
  },
  change_pending: {
    code: 'busy',
    reason: 'another change is in progress, or the leader is new; try again in a moment',
  },
  invalid_members: {
    code: 'invalid',
    reason: `a group has 1 to ${VOTERS_MAX} voters and up to 16 learners, and names each of them once`,
  },
  unknown_member: {
    code: 'unknown-member',
    reason: 'only a voter of the group can become its leader; name a voter from GET /v1/raft',
  },
  not_caught_up: {
    code: 'not-caught-up',
    reason:
      'a new voter must be a learner that answers and has almost all entries; start it, and wait until it has caught up',
  },
};

const IN_DOUBT: RefusalText = {
  code: 'unknown',
  reason: 'it may have been done; check GET /v1/raft before you repeat it',
};

export function refuseChange(reason: Refusal): ConfigurationChange {
  return { kind: 'refused', ...REFUSAL_TEXTS[reason] };
}

/** Converts the settlement of a membership change or leadership transfer to the engine's result type. */
export function toChangeResult(settlement: Settlement): ConfigurationChange {
  if (settlement.kind === 'applied') return { kind: 'changed', index: settlement.index };
  return {
    kind: 'refused',
    ...(settlement.kind === 'refused' ? REFUSAL_TEXTS[settlement.reason] : IN_DOUBT),
  };
}
