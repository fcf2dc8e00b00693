/** Variables of the source systems that a node does not read. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { expect, test } from 'vitest';
import { loadConfig } from '../../src/config/config.ts';
import { findIgnoredVariables } from '../../src/config/legacy-variables.ts';
import { temporaryFolder } from '../support/folder.ts';
import { configOf, readSettings } from './settings-files.ts';

test('known flags without effect and slips are named, and those of other programs are not', () => {
  const env = {
    RINGRIFT_P2P_PORT: '8770',
    RINGRIFT_SWIM_TRANSPORT: 'tcp',
    RINGRIFT_SWIM_INDIRECT_PINGS: '',
    RINGRIFT_RAFT_PROT: '4321',
    RINGRIFT_LOG_RETENTION: '30d',
    RINGRIFT_BOARD: 'hex8',
    HOME: '/root',
  };
  expect(findIgnoredVariables(env)).toEqual({
    without_effect: ['RINGRIFT_SWIM_TRANSPORT'],
    instead: { RINGRIFT_SWIM_TRANSPORT: expect.stringContaining('UDP') },
    unknown: [
      'RINGRIFT_LOG_RETENTION (QUORATE_LOG_RETENTION?)',
      'RINGRIFT_RAFT_PROT (RINGRIFT_RAFT_PORT?)',
    ],
  });
  expect(findIgnoredVariables({ RINGRIFT_P2P_PORT: '1', RINGRIFT_BOARD: 'hex8' })).toBeUndefined();
});

/** The variables of the replaced orchestrator that decide how it runs, each with a value that it accepts. */
const VARIABLES = `
  SWIM_ENABLED=true MEMBERSHIP_MODE=hybrid RAFT_ENABLED=false CONSENSUS_MODE=bully
  SWIM_PORT=7950 SWIM_BIND_PORT=7950 RAFT_PORT=4330 RAFT_BIND_PORT=4330 SWIM_GOSSIP_INTERVAL=5 RAFT_SNAPSHOT_INTERVAL=300
  P2P_PORT=8771 P2P_HEARTBEAT_INTERVAL=10 P2P_LEADER_LEASE=60 P2P_LEADER_LEASE_DURATION=300 P2P_VOTERS=a
  RAFT_COMPACTION_MIN=1000 RAFT_COMPACTION_MIN_ENTRIES=1000 RAFT_AUTO_UNLOCK=300 RAFT_AUTO_UNLOCK_TIME=300 RAFT_USE_MANUAL_TICK=1
  SWIM_FAILURE_TIMEOUT=5.0 SWIM_SUSPICION_TIMEOUT=3.0 SWIM_PING_INTERVAL=1.0 SWIM_INDIRECT_PINGS=3 SWIM_INDIRECT_PING_COUNT=7
  SWIM_TRANSPORT=tcp VOTER_MIN_QUORUM=3 P2P_VOTER_MIN_QUORUM=2 P2P_SUSPECT_TIMEOUT=90 P2P_PEER_TIMEOUT=180
  P2P_ELECTION_TIMEOUT=15 P2P_JOB_CHECK_INTERVAL=15 P2P_LOAD_MAX_FOR_NEW_JOBS=85
  CLUSTER_AUTH_TOKEN=a-token-of-the-fleet CLUSTER_AUTH_TOKEN_FILE=SECRET NODE_ID=c ADVERTISE_HOST=127.0.0.2 ADVERTISE_PORT=40001
  COORDINATOR_URL=http://localhost:8770 ARBITER_URL=http://localhost:8770
  WORK_QUEUE_SOFT_LIMIT=600 WORK_QUEUE_HARD_LIMIT=2000 WORK_QUEUE_RECOVERY=100 WORK_QUEUE_DB=queue.db
  SLACK_WEBHOOK_URL=http://localhost/a DISCORD_WEBHOOK_URL=http://localhost/b WEBHOOK_URL=http://localhost/c
  MIN_TRAINING_GAMES=5000 TRAINING_BATCH_SIZE=256 MIN_HOURS_BETWEEN_TRAINING=2.0`;

test.each(VARIABLES.trim().split(/\s+/))(
  'RINGRIFT_%s changes the configuration, or is named in a warning',
  async (pair) => {
    const secret = join(await temporaryFolder(), 'token');
    await writeFile(secret, 'a-token-in-a-file\n');
    const [name, value] = `RINGRIFT_${pair.replace('SECRET', secret)}`.split('=') as [
      string,
      string,
    ];
    const base = {
      RINGRIFT_NODE_ID: 'a',
      RINGRIFT_PEERS: 'b@localhost',
      RINGRIFT_SWIM_ENABLED: 'false',
    };
    const swim =
      name === 'RINGRIFT_SWIM_ENABLED'
        ? { RINGRIFT_MEMBERSHIP_MODE: 'swim' }
        : { RINGRIFT_SWIM_ENABLED: 'on' };
    const before = await configOf({ env: { ...base, ...swim } });
    const after = await readSettings({ env: { ...base, ...swim, [name]: value } });
    assert(after.kind === 'ok');
    const isNamed = after.ignored?.without_effect.includes(name) === true;
    expect(isNamed || !isDeepStrictEqual(after.config, before)).toBe(true);
  },
);

test('the limits of the queue are named in a cluster, where they have no effect', () => {
  const env = { RINGRIFT_WORK_QUEUE_HARD_LIMIT: '2000' };
  expect(findIgnoredVariables(env)).toBeUndefined();
  expect(findIgnoredVariables(env, { inFile: {}, isInCluster: true })?.instead).toEqual({
    RINGRIFT_WORK_QUEUE_HARD_LIMIT: 'in a cluster, use PUT /v1/queues/default',
  });
});

test('voters without addresses are refused with the line to add', () => {
  const load = (env: NodeJS.ProcessEnv) => loadConfig({ env, flags: {} });
  const own = { QUORATE_NODE_ID: 'a' };
  expect(load({ ...own, RINGRIFT_P2P_VOTERS: 'a,b,c' })).toEqual({
    kind: 'faults',
    faults: [
      {
        name: 'P2P_VOTERS',
        problem: expect.stringMatching(/^names b, c, but .* a cluster of its own/),
        example: 'QUORATE_PEERS=b@ADDRESS-OF-b,c@ADDRESS-OF-c',
      },
    ],
  });
  expect(load({ ...own, RINGRIFT_P2P_VOTERS: 'a' })).toMatchObject({ kind: 'ok' });
});
