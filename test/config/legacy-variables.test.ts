/** Variables of the source systems that a node does not read. */
import { expect, test } from 'vitest';
import { loadConfig } from '../../src/config/config.ts';
import { findIgnoredVariables } from '../../src/config/legacy-variables.ts';

test('known flags without effect and slips are named, and those of other programs are not', () => {
  const env = {
    RINGRIFT_P2P_PORT: '8770',
    RINGRIFT_SWIM_TRANSPORT: 'tcp',
    RINGRIFT_CONSENSUS_MODE: 'raft',
    RINGRIFT_SWIM_INDIRECT_PINGS: '',
    RINGRIFT_RAFT_PROT: '4321',
    RINGRIFT_MIN_TRAINING_GAMES: '1000',
    HOME: '/root',
  };
  expect(findIgnoredVariables(env)).toEqual({
    without_effect: ['RINGRIFT_CONSENSUS_MODE', 'RINGRIFT_SWIM_TRANSPORT'],
    unknown: ['RINGRIFT_RAFT_PROT (RINGRIFT_RAFT_PORT?)'],
  });
  expect(findIgnoredVariables({ RINGRIFT_P2P_PORT: '1', RINGRIFT_BOARD: 'hex8' })).toBeUndefined();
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
