/** Gossip between real processes on loopback. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect as dial } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { aliveMembers, loggedEvents, startAgent } from './agent-process.ts';
import { startCluster, startNode } from '../../support/processes/fixtures.ts';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { freePorts } from '../../support/processes/free-ports.ts';

const SECRET = 'the-secret-of-this-cluster';
const QUICK = { P2P_HEARTBEAT_INTERVAL: '500ms', PEER_TIMEOUT: '8s' };
const PATIENT = { timeoutMs: 120_000 };

function get(quorate: Client, path: string): Promise<Record<string, Record<string, unknown>>> {
  return quorate.request({ method: 'GET', path });
}

test('agents join by their heartbeats; a killed one is logged dead, a stopped one has left', async () => {
  const settings = { ...QUICK, MEMBERSHIP_MODE: 'swim', CLUSTER_SECRET: SECRET };
  const cluster = await startCluster(['n1', 'n2', 'n3'], { settings });
  const { url } = cluster.node('n1');
  const quorate = connect(url, PATIENT);
  const [killed, stopped] = ['gpu-1', 'gpu-2'].map((name) =>
    startAgent(['--join', url, '--as', name, '--show-members']),
  );
  await until(
    'all gossip',
    async () =>
      (await aliveMembers(quorate)).length === 5 && stopped!.output.includes('member gpu-1 alive'),
  );

  const { gossip } = await quorate.nodes.report('gpu-1', { leaves: true, process: 1 });
  expect(gossip?.keys).toEqual([expect.stringMatching(/^\S{44}$/)]);
  for (const path of ['/status', '/swim/status', '/swim/members', '/v1/log'])
    expect(JSON.stringify(await get(quorate, path))).not.toContain(gossip!.keys[0]);

  killed!.child.kill('SIGKILL');
  await until('the other agent knows', () => stopped!.output.includes('member gpu-1 dead'));
  await until('it is logged', async () =>
    (await loggedEvents(quorate)).some(
      ({ node_id, event }) => node_id === 'gpu-1' && event === 'dead',
    ),
  );
  stopped!.child.kill('SIGTERM');
  expect(await stopped!.ended).toEqual([0, null]);
  await until('gossip says that it left', async () =>
    /"id":"gpu-2","state":"left"/.test(JSON.stringify(await get(quorate, '/swim/members'))),
  );
  expect((await cluster.stop()).map(({ code }) => code)).toEqual([0, 0, 0]);
});

test('a node whose port is taken says so and uses heartbeats; then it gossips, and counts bad packets', async () => {
  const [port] = await freePorts(1);
  const other = createSocket('udp4');
  await once(other.bind(port, '127.0.0.1'), 'listening');
  const settings = {
    ...QUICK,
    MEMBERSHIP_MODE: 'hybrid',
    SWIM_PORT: String(port),
    SWIM_GOSSIP_INTERVAL: '1',
  };
  const node = await startNode({ directory: await temporaryFolder(), settings });
  const quorate = connect(node.url, PATIENT);
  await until('it complains', () => node.output.includes('gossip_not_started'));
  expect(await get(quorate, '/swim/status')).toMatchObject({
    swim_started: false,
    message: expect.stringMatching(/EADDRINUSE.*--swim-port/),
  });
  expect((await get(quorate, '/status'))['swim_raft']).toMatchObject({
    membership_mode: 'hybrid',
    swim: { enabled: true, started: false },
    hybrid_status: { swim_fallback_active: true },
  });

  other.close();
  await until('it gossips', () => node.output.includes('gossip_started'));
  const sender = createSocket('udp4');
  onTestFinished(() => void sender.close());
  for (const packet of ['hello', 'Q\u0001cut', 'x'.repeat(1401)])
    sender.send(packet, port, '127.0.0.1');
  await once(dial(port!, '127.0.0.1').end('GET / HTTP/1.1\r\n\r\n').resume(), 'close');
  await until('they are counted', async () =>
    (await (await fetch(`${node.url}/metrics`)).text()).includes(
      'quorate_gossip_dropped_packets_total{reason="too_large"} 2',
    ),
  );
  expect(await get(quorate, '/swim/status')).toEqual({
    node_id: 'node-1',
    swim_enabled: true,
    swim_available: true,
    swim_started: true,
    membership_mode: 'hybrid',
    swim: { members: 1, alive: 1, suspected: 0, failed: 0 },
    config: { bind_port: port, failure_timeout: 2, suspicion_timeout: 3, ping_interval: 1 },
    dropped_packets: expect.objectContaining({ stranger: 1, damaged: 1, too_large: 2 }),
    timestamp: expect.any(Number),
  });
  expect(await get(quorate, '/swim/members')).toMatchObject({
    node_id: 'node-1',
    swim_started: true,
    members: [{ id: 'node-1', state: 'alive', address: `127.0.0.1:${port}` }],
    alive_count: 1,
    suspected_count: 0,
    failed_count: 0,
    timestamp: expect.any(Number),
  });
  expect((await get(quorate, '/status'))['swim_raft']).toMatchObject({
    swim: { started: true },
    hybrid_status: { swim_fallback_active: false },
  });
});

test('a running agent follows its node into gossip, to a new key, and out again', async () => {
  const [port, swimPort] = await freePorts(2);
  const directory = await temporaryFolder();
  const url = `http://127.0.0.1:${port}`;
  const quorate = connect(url, PATIENT);
  startAgent(['--join', url, '--as', 'gpu-1', '--swim-port', String(swimPort)]);
  const start = (more: object) =>
    startNode({ directory, settings: { ...QUICK, P2P_PORT: String(port), ...more } });
  for (const MEMBERSHIP_MODE of ['hybrid', 'swim']) {
    const node = await start({ MEMBERSHIP_MODE });
    await until('both gossip', async () => (await aliveMembers(quorate)).length === 2);
    expect(await node.stop()).toMatchObject({ code: 0 });
  }
  await start({ MEMBERSHIP_MODE: 'swim', SWIM_ENABLED: 'false' });
  expect(await get(quorate, '/swim/status')).toMatchObject({
    membership_mode: 'http',
    swim_started: false,
  });
  await until('the agent has closed its port', () =>
    once(dial(swimPort!, '127.0.0.1').end().resume(), 'close').then(
      () => false,
      () => true,
    ),
  );
});
