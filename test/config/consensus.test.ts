/** The flags of the modes. The expected values are the cells of the tables in `docs/modes.md`. */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { swimRaftOf } from '../../src/api/admin/swim-raft.ts';
import { type Config, loadConfig } from '../../src/config/config.ts';
import { type RunningNode, startNode } from '../support/api/running-node.ts';

const PAGE = readFileSync(new URL('../../docs/modes.md', import.meta.url), 'utf8');

type Variables = Readonly<Record<string, string>>;

interface Cell {
  readonly variables: Variables;
  readonly mode: string;
}

function cellsOf(setting: string): readonly Cell[] {
  const table = PAGE.slice(PAGE.indexOf(`| \`${setting}\` |`)).split('\n\n')[0]!;
  const [heads, , ...rows] = table
    .split('\n')
    .map((line) => line.replaceAll('`', '').slice(2, -2).split(' | '));
  return rows.flatMap(([value, ...modes]) =>
    modes.map((mode, at) => {
      const given = [[setting, value!], heads![at + 1]!.split(' ')];
      const variables = Object.fromEntries(given.filter(([, text]) => text !== 'unset'));
      return { variables: variables as Variables, mode };
    }),
  );
}

const CONSENSUS = cellsOf('CONSENSUS_MODE');
const MEMBERSHIP = cellsOf('MEMBERSHIP_MODE');

function load(prefix: string, variables: Variables) {
  const entries = Object.entries(variables).map(([name, text]) => [prefix + name, text]);
  return loadConfig({ env: Object.fromEntries(entries) as Variables, flags: {} });
}

function configOf(prefix: string, variables: Variables): Config {
  const loaded = load(prefix, variables);
  if (loaded.kind === 'faults') throw new Error(JSON.stringify(loaded.faults));
  return loaded.config;
}

let running: RunningNode;
beforeAll(async () => void (running = await startNode()));
afterAll(() => running.stop());

function statusOf({ consensus, membership }: Config): object {
  const { node } = running;
  return swimRaftOf({ ...node, consensus, swim: { ...node.swim, config: membership.swim } });
}

test('the tables have a cell for each value of each flag', () => {
  expect([CONSENSUS.length, MEMBERSHIP.length]).toEqual([12, 12]);
});

describe.each(['QUORATE_', 'RINGRIFT_'])('under the prefix %s', (prefix) => {
  test.each(CONSENSUS)('$variables is $mode, with any membership flags', ({ variables, mode }) => {
    for (const other of MEMBERSHIP)
      expect(configOf(prefix, { ...variables, ...other.variables }).consensus.mode).toBe(mode);
  });

  test.each(MEMBERSHIP)('$variables is $mode, with any consensus flags', ({ variables, mode }) => {
    for (const other of CONSENSUS)
      expect(statusOf(configOf(prefix, { ...variables, ...other.variables }))).toMatchObject({
        membership_mode: mode,
        swim: { enabled: mode !== 'http' },
      });
  });

  test.each([
    ['raft', true],
    ['Hybrid', true],
    ['BULLY', false],
  ])('the status shows the mode %s', (CONSENSUS_MODE, enabled) => {
    expect(statusOf(configOf(prefix, { CONSENSUS_MODE }))).toMatchObject({
      consensus_mode: CONSENSUS_MODE.toLowerCase(),
      raft: { enabled, ready: enabled, initialized: true },
    });
  });

  test('the lease and the fallback are in force, and a bare number counts seconds', () => {
    expect(configOf(prefix, {}).consensus).toMatchObject({
      leaseMs: 30_000,
      fallbackAfterMs: 10_000,
    });
    expect(
      configOf(prefix, { P2P_LEADER_LEASE: '60', FALLBACK_AFTER: '2.5s' }).consensus,
    ).toMatchObject({ leaseMs: 60_000, fallbackAfterMs: 2_500 });
  });

  test.each([
    [{ CONSENSUS_MODE: 'paxos' }, 'one of raft, bully, hybrid'],
    [{ P2P_LEADER_LEASE: '30000' }, 'write 30000ms'],
    [{ FALLBACK_AFTER: '0' }, 'from 1000ms'],
  ])('%j is refused with a remedy', (variables, remedy) => {
    expect(JSON.stringify(load(prefix, variables))).toContain(remedy);
  });
});

test('the later name of the lease is read too', () => {
  expect(configOf('RINGRIFT_', { P2P_LEADER_LEASE_DURATION: '90' }).consensus.leaseMs).toBe(90_000);
});

test('a standalone node without a chosen mode is solo', () => {
  expect(statusOf(configOf('QUORATE_', {}))).toMatchObject({
    consensus_mode: 'solo',
    raft: { enabled: false },
  });
});
