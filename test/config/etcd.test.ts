/** The settings of the mode etcd. */
import { expect, test } from 'vitest';
import { type Config, loadConfig } from '../../src/config/config.ts';

type Variables = Readonly<Record<string, string>>;

function load(variables: Variables) {
  const given = { CONSENSUS_MODE: 'etcd', ETCD_ENDPOINTS: 'etcd-1', ...variables };
  const entries = Object.entries(given).map(([name, text]) => [`QUORATE_${name}`, text]);
  return loadConfig({ env: Object.fromEntries(entries) as Variables, flags: {} });
}

function configOf(variables: Variables): Config {
  const loaded = load(variables);
  if (loaded.kind === 'faults') throw new Error(JSON.stringify(loaded.faults));
  return loaded.config;
}

test('the mode and one host are enough, and make the node a cluster of one', () => {
  const { etcd, cluster, nodeId } = configOf({});
  expect(etcd).toEqual({
    endpoints: ['etcd-1:2379'],
    prefix: '/quorate/',
    leaseMs: 3_000,
    quotaBytes: 2 ** 31,
    tls: undefined,
    login: undefined,
  });
  expect(cluster?.voters).toEqual([nodeId]);
});

test.each([
  ['http://10.0.0.1:12379/, 10.0.0.2', ['10.0.0.1:12379', '10.0.0.2:2379'], false],
  ['HTTPS://[fd00::7]:2379,etcd-2:1', ['[fd00::7]:2379', 'etcd-2:1'], true],
  ['"etcd-1,etcd-1:2379"', ['etcd-1:2379'], false],
])('the endpoints %s are read', (ETCD_ENDPOINTS, endpoints, isEncrypted) => {
  const { etcd } = configOf({ ETCD_ENDPOINTS });
  expect([etcd?.endpoints, etcd?.tls !== undefined]).toEqual([endpoints, isEncrypted]);
});

test('an authority turns TLS on, a prefix gets its slash, and a lease is rounded up', () => {
  const given = { ETCD_TLS_CA: '/ca.crt', ETCD_PREFIX: '/fleet', ETCD_LEASE: '2500ms' };
  expect(configOf(given).etcd).toMatchObject({
    tls: { ca: '/ca.crt' },
    prefix: '/fleet/',
    leaseMs: 3_000,
  });
});

test('only CONSENSUS_MODE chooses between etcd and Raft', () => {
  expect(configOf({ RAFT_ENABLED: 'off' }).etcd).toBeDefined();
  expect(configOf({ CONSENSUS_MODE: 'raft' }).etcd).toBeUndefined();
});

test.each([
  [{ CONSENSUS_MODE: '' }, 'QUORATE_CONSENSUS_MODE=etcd'],
  [{ ETCD_ENDPOINTS: '' }, 'needs the addresses of etcd'],
  [{ ETCD_ENDPOINTS: 'etcd-1:99999' }, 'correct'],
  [{ ETCD_ENDPOINTS: 'unix:///run/etcd.sock' }, 'correct'],
  [{ ETCD_ENDPOINTS: 'http://etcd-1/v3' }, 'correct'],
  [{ ETCD_ENDPOINTS: 'http://etcd-1,https://etcd-2' }, 'write https:// for all'],
  [{ ETCD_ENDPOINTS: 'http://etcd-1', ETCD_TLS_CA: '/ca.crt' }, 'write https:// for all'],
  [{ ETCD_TLS_KEY: '/client.key' }, 'QUORATE_ETCD_TLS_CERT='],
  [{ ETCD_USER: 'quorate' }, 'QUORATE_ETCD_PASSWORD_FILE='],
  [{ ETCD_LEASE: '1s' }, 'from 2000ms'],
  [{ ETCD_LEASE: '3000' }, 'write 3000ms'],
])('%j is refused with a remedy', (variables, remedy) => {
  const loaded = load(variables);
  expect(loaded.kind).toBe('faults');
  expect(JSON.stringify(loaded)).toContain(remedy);
});
