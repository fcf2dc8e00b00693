/** When a newer rules version is put in force, and what keeps it from being. */
import { describe, expect, test } from 'vitest';
import { encodeCommand } from '../../src/log/format/command.ts';
import { stampFrame } from '../../src/log/format/frame.ts';
import { rules, rulesInForce } from '../../src/projections/state-machine/rules.ts';
import type { Support } from '../../src/protocols/upgrade/rules-support.ts';
import {
  FINISHED_AFTER_MS,
  Upgrade,
  type UpgradedGroup,
} from '../../src/protocols/upgrade/upgrade.ts';
import { START, Timeline } from '../projections/timeline.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

const HOUR_MS = 3_600_000;
const RELEASE: Support = { rules_version: 1, build: null };
const TODAY: Support = { rules_version: 3, build: '0.3.0' };

function member(id: string) {
  return { id, store: `s-${id}`, addresses: [] };
}

/** Node `a` of a cluster: `b` votes and `c` learns. Undefined: it does not answer. */
class Cluster {
  readonly clock = new VirtualClock(START);
  readonly support = new Map<string, Support | undefined>([
    ['b', TODAY],
    ['c', TODAY],
  ]);
  readonly time = new Timeline({ projections: [rules], rules: 3 });
  readonly upgrade: Upgrade;
  isLeader = true;
  /** Whether anybody leads: otherwise what is proposed is lost. */
  isLed = true;

  /** @param age how long before the start of this node the group was founded */
  constructor(age: number) {
    const frame = encodeCommand({ type: 'no_op', data: { leader_id: 'a' } });
    stampFrame(frame, { term: 1, index: 1, at: START - age });
    const outcome = new Uint8Array();
    const isLeader = (): boolean => this.isLeader;
    const group = {
      machine: this.time.machine,
      members: () => ({
        voters: [member('a'), member('b')],
        outgoing: [],
        learners: [member('c')],
      }),
      get isLeader(): boolean {
        return isLeader();
      },
      history: {
        async *read() {
          yield [{ index: 1, frame, outcome }];
        },
      },
      propose: ({ type, data }: { readonly type: string; readonly data: object }) =>
        Promise.resolve(this.isLed ? this.time.apply(type, data) : { kind: 'unknown' }),
    };
    this.upgrade = new Upgrade({
      nodeId: 'a',
      build: '0.3.0',
      clock: this.clock,
      // Only these parts of a group are asked.
      group: () => group as unknown as UpgradedGroup,
      supportOf: (id) => Promise.resolve(this.support.get(id)),
      newest: 3,
    });
  }

  get inForce(): number {
    return rulesInForce(this.time.machine.tables);
  }

  async looksAfter(milliseconds: number): Promise<number> {
    await this.clock.advance(milliseconds);
    await this.upgrade.check();
    return this.inForce;
  }
}

describe('an upgrade', () => {
  test('is finished by an operator as soon as every voter and learner knows the next version', async () => {
    const cluster = new Cluster(HOUR_MS);
    cluster.support.set('c', RELEASE);
    expect(await cluster.upgrade.finish()).toMatchObject({
      kind: 'refused',
      reason: expect.stringContaining('c still runs the last release'),
      status: { rules_version: 1, supported: 1, behind: ['c'], finishes_at: null },
    });
    cluster.support.set('c', TODAY);
    expect(await cluster.upgrade.finish()).toMatchObject({
      kind: 'finished',
      status: { rules_version: 3, behind: [], finishes_at: null },
    });
  });

  test('waits for nodes that do not answer', async () => {
    const cluster = new Cluster(HOUR_MS);
    cluster.support.set('b', undefined);
    expect(await cluster.upgrade.finish()).toMatchObject({
      kind: 'refused',
      reason: expect.stringContaining('b does not answer'),
      status: { supported: null, behind: ['b'] },
    });
    expect(cluster.inForce).toBe(1);
  });

  test('is not said to be finished while nobody leads', async () => {
    const cluster = new Cluster(HOUR_MS);
    cluster.isLed = false;
    expect(await cluster.upgrade.finish()).toMatchObject({
      kind: 'refused',
      reason: expect.stringContaining('try again'),
      status: { rules_version: 1, supported: 3 },
    });
  });

  test('is finished up to the version that all nodes know, where some know newer ones', async () => {
    const cluster = new Cluster(HOUR_MS);
    cluster.support.set('b', { rules_version: 2, build: '0.2.0' });
    const { status } = await cluster.upgrade.finish();
    expect(status).toMatchObject({ rules_version: 2, supported: 2, behind: ['b'] });
  });

  test('is finished by the leader after a day, and not before', async () => {
    const cluster = new Cluster(HOUR_MS);
    expect(await cluster.looksAfter(0)).toBe(1);
    expect(await cluster.looksAfter(FINISHED_AFTER_MS - HOUR_MS)).toBe(1);
    expect(await cluster.looksAfter(HOUR_MS)).toBe(3);
  });

  test('the day begins anew when a node goes back to the last release', async () => {
    const cluster = new Cluster(HOUR_MS);
    await cluster.looksAfter(0);
    cluster.support.set('b', RELEASE);
    await cluster.looksAfter(HOUR_MS);
    cluster.support.set('b', TODAY);
    await cluster.looksAfter(HOUR_MS);
    expect(await cluster.looksAfter(FINISHED_AFTER_MS - HOUR_MS)).toBe(1);
    expect(await cluster.looksAfter(HOUR_MS)).toBe(3);
  });

  test('a new leader knows since when, because followers look, too', async () => {
    const cluster = new Cluster(HOUR_MS);
    cluster.isLeader = false;
    await cluster.looksAfter(0);
    expect(await cluster.looksAfter(FINISHED_AFTER_MS)).toBe(1);
    cluster.isLeader = true;
    expect(await cluster.looksAfter(HOUR_MS)).toBe(3);
  });

  test('a group that was founded by today’s build has the newest rules at once', async () => {
    expect(await new Cluster(0).looksAfter(0)).toBe(3);
  });

  test('the first leader of a new cluster asks until all of its nodes are there', async () => {
    const cluster = new Cluster(0);
    cluster.support.set('b', undefined);
    const beginning = cluster.upgrade.begin();
    await cluster.clock.advance(500);
    expect(cluster.inForce).toBe(1);
    cluster.support.set('b', TODAY);
    await cluster.clock.advance(200);
    expect(cluster.inForce).toBe(3);
    await beginning;
  });

  test('the newest rules are due in a new cluster, also while a node does not answer', async () => {
    const cluster = new Cluster(0);
    cluster.support.set('b', undefined);
    expect([await cluster.looksAfter(0), await cluster.upgrade.rulesDue()]).toEqual([1, 3]);
  });

  test('no rules are due that a member of a new cluster does not know', async () => {
    const cluster = new Cluster(0);
    cluster.support.set('b', RELEASE);
    expect([await cluster.looksAfter(0), await cluster.upgrade.rulesDue()]).toEqual([1, 1]);
  });

  test('no newer rules are due in an older cluster, so its nodes are ready during an upgrade', async () => {
    const cluster = new Cluster(HOUR_MS);
    cluster.time.apply('no_op', { leader_id: 'a' });
    expect([await cluster.looksAfter(0), await cluster.upgrade.rulesDue()]).toEqual([1, 1]);
  });

  test('a new leader of an older group leaves the upgrade to its operator', async () => {
    const cluster = new Cluster(HOUR_MS);
    cluster.time.apply('no_op', { leader_id: 'a' });
    await cluster.upgrade.begin();
    expect(cluster.inForce).toBe(1);
  });
});
