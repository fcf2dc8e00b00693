/** The codes and messages for rejected membership changes and leadership transfers. */
import {
  type ChangeRefusal,
  type ConfigurationChange,
  LEARNERS_MAX,
  VOTERS_MAX,
} from '../engine.ts';

interface RefusalText {
  readonly code: ChangeRefusal;
  readonly reason: string;
}

const REFUSAL_TEXTS = {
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
    reason: `a group has 1 to ${VOTERS_MAX} voters and up to ${LEARNERS_MAX} learners, and names each of them once`,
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
} as const satisfies Readonly<Record<string, RefusalText>>;

/** The result of a change that may or may not have taken effect. */
export const CHANGE_IN_DOUBT: ConfigurationChange = {
  kind: 'refused',
  code: 'unknown',
  reason: 'it may have been done; check GET /v1/raft before you repeat it',
};

export function refuseChange(reason: keyof typeof REFUSAL_TEXTS): ConfigurationChange {
  return { kind: 'refused', ...REFUSAL_TEXTS[reason] };
}
