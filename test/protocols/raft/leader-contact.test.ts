import { describe, expect, test } from 'vitest';
import type { PeerStatus } from '../../../src/protocols/raft/core/status.ts';
import { leadershipAge, LeaderContact } from '../../../src/protocols/raft/leader-contact.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

const ELECTION = 300;
/** Term 2 began with entry 7. */
const termAt = (index: number): number => (index < 7 ? 1 : 2);
const became = (role: 'leader' | 'follower' | 'pre_candidate', why = 'because') =>
  ({ kind: 'became', role, term: 2, why }) as const;

describe('what a node knows of who leads', () => {
  test('is as old as the last word of the leader, and unknown before the first', async () => {
    const clock = new VirtualClock();
    const contact = new LeaderContact({
      clock,
      timing: { quorum_timeout: ELECTION },
      applied: 7,
      termAt,
    });
    expect(contact.silence).toBe(Number.POSITIVE_INFINITY);
    contact.recordMessage(7, 2);
    await clock.advance(120);
    expect(contact.silence).toBe(120);
  });

  test('counts from when all is applied that the leader called committed', async () => {
    const clock = new VirtualClock();
    const contact = new LeaderContact({
      clock,
      timing: { quorum_timeout: ELECTION },
      applied: 7,
      termAt,
    });
    contact.recordMessage(100, 2);
    await clock.advance(50);
    contact.recordMessage(120, 2);
    contact.recordApplied(99);
    expect(contact.silence).toBe(Number.POSITIVE_INFINITY);
    contact.recordApplied(110);
    expect(contact.silence).toBe(50);
    contact.recordMessage(120, 2);
    await clock.advance(5);
    contact.recordApplied(120);
    expect(contact.silence).toBe(5);
  });

  test('a leader that has committed nothing yet does not know what is committed', async () => {
    const clock = new VirtualClock();
    const contact = new LeaderContact({
      clock,
      timing: { quorum_timeout: ELECTION },
      applied: 6,
      termAt,
    });
    contact.recordMessage(5, 2);
    expect(contact.silence).toBe(Number.POSITIVE_INFINITY);
    contact.recordMessage(9, 2);
    await clock.advance(30);
    contact.recordApplied(9);
    expect(contact.silence).toBe(30);
  });

  test('a leader that still replays its log knows less than it leads with', async () => {
    const clock = new VirtualClock();
    const contact = new LeaderContact({
      clock,
      timing: { quorum_timeout: ELECTION },
      applied: 7,
      termAt,
    });
    contact.recordRole(became('leader'), 40);
    expect(contact.isCaughtUpLeader).toBe(false);
    contact.recordRole(became('follower'), 40);
    expect(contact.silence).toBe(Number.POSITIVE_INFINITY);
    contact.recordRole(became('leader'), 41);
    contact.recordApplied(41);
    expect(contact.isCaughtUpLeader).toBe(true);
    await clock.advance(1);
  });

  test('a leader that steps down was certainly one an election timeout ago, and perhaps not since', async () => {
    const clock = new VirtualClock();
    const contact = new LeaderContact({
      clock,
      timing: { quorum_timeout: ELECTION },
      applied: 7,
      termAt,
    });
    contact.recordRole(became('leader'), 7);
    await clock.advance(5_000);
    contact.recordRole(became('follower', 'no majority was heard'), 7);
    await clock.advance(10);
    expect(contact.silence).toBe(ELECTION + 10);
    expect(contact.report()).toMatchObject({ role_why: 'no majority was heard', asked_at: null });
  });

  test('asking for votes is dated, and so is the role', async () => {
    const clock = new VirtualClock();
    const contact = new LeaderContact({
      clock,
      timing: { quorum_timeout: ELECTION },
      applied: 7,
      termAt,
    });
    await clock.advance(50);
    const asked = clock.now();
    contact.recordRole(became('pre_candidate', 'no leader was heard'), 7);
    await clock.advance(20);
    contact.recordRole(became('leader', 'a majority voted for it'), 7);
    expect(contact.report()).toEqual({
      role_since: asked + 20,
      role_why: 'a majority voted for it',
      asked_at: asked,
    });
  });
});

describe('how long ago a leader was certainly one', () => {
  const peer = (id: string, last_contact: number): PeerStatus => ({
    id,
    state: 'replicate',
    match: 0,
    next: 1,
    in_flight_messages: 0,
    in_flight_bytes: 0,
    last_contact,
    paused: false,
    recent_active: true,
  });
  const age = (voters: string, ...peers: PeerStatus[]): number =>
    leadershipAge(
      peers,
      voters.split('').map((id) => ({ id })),
    );

  test('the last of a majority that answered says it; the leader is one of the majority', () => {
    expect(age('a')).toBe(0);
    expect(age('ab', peer('b', 70))).toBe(70);
    expect(age('abc', peer('b', 70), peer('c', 5))).toBe(5);
    expect(age('abcde', peer('b', 70), peer('c', 5), peer('d', 900), peer('e', 30))).toBe(30);
  });

  test('learners say nothing about it, and without a majority it is unknown', () => {
    expect(age('abc', peer('b', 70), peer('c', 60), peer('learner', 1))).toBe(60);
    expect(age('abc', peer('learner', 1))).toBe(Number.POSITIVE_INFINITY);
  });
});
