/** Hosts files, and peers without ids. No test here opens a connection. */
import { describe, expect, test } from 'vitest';
import { configOf, problemsOf } from './settings-files.ts';

const HOSTS = `known_hosts:
  - host: 100.64.0.1 # overlay
    port: 8771
    name: a
    fallback_host: 203.0.113.1
    p2p_voter: true
  - { host: 100.64.0.2, name: b, fallback_host: 203.0.113.2, p2p_voter: true }
  - { host: 100.64.0.3, name: '007', gpu: H100 }
`;
const flags = {
  NODE_ID: 'a',
  CLUSTER_SECRET: 'a-long-random-text',
  AUTH_TOKENS_FILE: 'tokens.json',
  HTTP_TLS: 'off',
};
const B = ['ws://100.64.0.2:8770', 'ws://203.0.113.2:8770'];

test('a hosts file gives the voters, their addresses in order, and where this node listens', async () => {
  expect(await configOf({ hosts: [HOSTS], flags })).toMatchObject({
    host: '0.0.0.0',
    port: 8771,
    cluster: {
      voters: ['a', 'b'],
      peers: [{ id: 'b', addresses: B }],
      advertised: ['ws://100.64.0.1:8771', 'ws://203.0.113.1:8771'],
    },
  });
});

test('a node is not opened to other machines without tokens and a secret', async () => {
  expect(await problemsOf({ hosts: [HOSTS], flags: { NODE_ID: 'a', HTTP_TLS: 'off' } })).toEqual([
    expect.stringContaining('without access tokens'),
    expect.stringMatching(/^CLUSTER_SECRET is not set/),
  ]);
});

test.each([
  ['with CRLF and a byte order mark', `\uFEFF${HOSTS.replaceAll('\n', '\r\n')}`],
  ['in UTF-16', Buffer.from(`\uFEFF${HOSTS}`, 'utf16le')],
  [
    'with yes for true, and keys in another style',
    HOSTS.replaceAll('p2p_voter: true', 'P2P-Voter: Yes'),
  ],
  [
    'with a quoted port and a null',
    HOSTS.replace('8771', '"8771"').replace('gpu: H100', 'port: ~'),
  ],
  [
    'with a merged anchor',
    `voter: &v { p2p_voter: true }\n${HOSTS.replaceAll('p2p_voter: true', '<<: *v')}`,
  ],
  [
    'as JSON with tabs',
    JSON.stringify(
      {
        known_hosts: [
          { name: 'a', host: '100.64.0.1', fallback_host: '203.0.113.1', port: 8771 },
          { name: 'b', host: '100.64.0.2', fallback_host: '203.0.113.2', port: null },
          { name: 'c', host: '100.64.0.3', p2p_voter: false },
        ],
      },
      null,
      '\t',
    ),
  ],
  [
    'as an inventory by name',
    `hosts:
  a: { tailscale_ip: 100.64.0.1, ssh_host: ubuntu@203.0.113.1, ssh_port: 22, p2p_port: 8771, p2p_voter: true }
  b: { tailscale_ip: 100.64.0.2, ssh_host: 203.0.113.2, status: ready, p2p_voter: true }
  old: { ssh_host: 203.0.113.9, status: retired, p2p_voter: true }
  laptop:`,
  ],
])('a file %s gives the same', async (_, text) => {
  expect(await configOf({ hosts: [text], flags })).toEqual(
    await configOf({ hosts: [HOSTS], flags }),
  );
});

describe('other settings', () => {
  test('P2P_VOTERS wins over the list of a file, and that over its flags', async () => {
    const hosts = [`p2p_voters: [a, 007]\n${HOSTS}`];
    expect((await configOf({ hosts, flags })).cluster?.voters).toEqual(['a', '007']);
    const conf = 'RINGRIFT_P2P_VOTERS=b,007';
    expect((await configOf({ hosts, flags, conf })).cluster?.voters).toEqual(['b', '007']);
  });

  test('one file may have the addresses, and another the flags', async () => {
    const hosts = [
      HOSTS.replaceAll('p2p_voter: true', ''),
      'hosts: { b: { ssh_host: b.example, p2p_voter: true } }',
    ];
    expect((await configOf({ hosts, flags })).cluster).toMatchObject({
      voters: ['b'],
      peers: [{ addresses: B }],
    });
  });

  test('PREFER_PUBLIC puts the fallback first', async () => {
    const { cluster } = await configOf({
      hosts: [HOSTS],
      flags: { ...flags, PREFER_PUBLIC: 'on' },
    });
    expect(cluster).toMatchObject({ preferPublic: true, peers: [{ addresses: B.toReversed() }] });
  });

  test('given settings stay, and PEERS is completed', async () => {
    const given = {
      ...flags,
      HOST: '100.64.0.1',
      P2P_PORT: '9000',
      PEERS: 'b@10.0.0.2,10.0.0.9:8770',
    };
    expect(await configOf({ hosts: [HOSTS], flags: given })).toMatchObject({
      host: '100.64.0.1',
      port: 9000,
      cluster: { peers: [{ addresses: ['10.0.0.2:4321'] }], seeds: ['ws://10.0.0.9:8770'] },
    });
  });

  test('with raft_port, nodes use that port, and HTTP stays on loopback', async () => {
    const hosts = [
      '- { name: a, host: 10.0.0.1, raft_port: 4400 }\n- { name: b, host: "fd00::2", raft_port: 4321 }',
    ];
    expect(await configOf({ hosts, flags })).toMatchObject({
      host: '127.0.0.1',
      cluster: { host: '::', port: 4400, peers: [{ addresses: ['[fd00::2]:4321'] }] },
    });
  });

  test('a node that the file does not list is told so', async () => {
    expect(await problemsOf({ hosts: [HOSTS], flags: { ...flags, NODE_ID: 'x' } })).toEqual([
      expect.stringContaining('hosts.yaml has no address for the NODE_ID x'),
    ]);
  });
});

test.each([
  [
    HOSTS.replace('8771', '87710'),
    'port at line 3 of hosts.yaml is "87710", which is not a whole number',
  ],
  [
    HOSTS.replace('p2p_voter', 'p2p_votr'),
    '"p2p_votr" at line 6 of hosts.yaml is not a known key; did you mean p2p_voter?',
  ],
  [HOSTS.replace('true', 'maybe'), 'p2p_voter at line 6 of hosts.yaml is "maybe"'],
  [HOSTS.replace('    name: a\n', ''), 'line 2 of hosts.yaml lists a machine without a name'],
  [HOSTS.replace('name: b', 'name: a'), 'hosts.yaml lists a more than once'],
  [HOSTS.replace('0.2, name', '0.1, port: 8771, name'), 'gives a and b the same host and port'],
  [HOSTS.replace('    port', '\tport'), 'of hosts.yaml is not valid YAML'],
  [`${HOSTS}---\n${HOSTS}`, 'it has a second document'],
  ['hosts: *missing', 'is not valid YAML'],
  [`p2p_voters: [a, z]\n${HOSTS}`, 'has no address for the voter z'],
  ['# nothing yet', 'lists no machines'],
  [
    Array.from({ length: 40 }, (_, at) => `- { name: n${at}, host: n${at} }`).join('\n'),
    'would have 40 voters',
  ],
])('a faulty file is refused with its cause: %#', async (text, cause) => {
  expect(await problemsOf({ hosts: [text], flags })).toEqual([expect.stringContaining(cause)]);
});

describe('peers without ids', () => {
  test('are HTTP addresses, and the node leaves itself out', async () => {
    const PEERS = 'localhost:8771,http://127.0.0.1:8772/,127.0.0.1:8770,localhost:8770';
    expect((await configOf({ flags: { PEERS } })).cluster).toMatchObject({
      port: 0,
      seeds: ['ws://localhost:8771', 'ws://127.0.0.1:8772'],
      advertised: ['ws://127.0.0.1:8770'],
      saysVoters: false,
    });
  });

  test('on other machines need the address of this one', async () => {
    const given = { ...flags, PEERS: '10.0.0.2:8770', P2P_VOTERS: 'a,b' };
    expect(await problemsOf({ flags: given })).toEqual([
      expect.stringMatching(/^ADVERTISE_HOST must be/),
    ]);
    expect(await configOf({ flags: { ...given, ADVERTISE_HOST: '10.0.0.1' } })).toMatchObject({
      host: '0.0.0.0',
      cluster: { advertised: ['ws://10.0.0.1:8770'], voters: ['a', 'b'] },
    });
  });
});
