/**
 * A failed path is not a failed machine. Three voters and three agents run in network namespaces. Each has a public address, and
 * prefers another one on an overlay. Two of the agents accept nothing from outside.
 */
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { generateTokens, writeTokens } from '../../support/processes/tokens.ts';
import { startNode } from '../../support/processes/fixtures.ts';
import { NetworkNamespaces } from '../../support/faults/namespaces.ts';
import { aliveMembers, loggedEvents, startAgent } from './agent-process.ts';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { lacks } from '../../support/processes/machine-permits.ts';
import { tool } from '../../support/processes/tool.ts';

const VOTERS = ['n1', 'n2', 'n3'];
const MACHINES = [...VOTERS, 'gpu', 'told', 'untold'];
/** A machine that gossip has lost, and that still reports, is logged dead after about ten seconds. */
const FAULT_MS = 13_000;
const OVERLAY = '100.64.0';

const overlayOf = (machine: string): string => `${OVERLAY}.${MACHINES.indexOf(machine) + 1}`;

test.skipIf(lacks('network namespaces'))(
  'no change is logged while any path lives, and a death when none does',
  async () => {
    const folder = await temporaryFolder();
    const network = await NetworkNamespaces.create(MACHINES);
    onTestFinished(() => network.remove());
    const on = (machine: string, ...words: string[]) =>
      tool('ip', ...network.under(machine).slice(1), ...words);
    const drop = (machine: string, match: string) =>
      on(machine, 'nft', `add rule ip faults input ${match} drop`);
    for (const machine of MACHINES) {
      await on(machine, 'ip', 'addr', 'add', `${overlayOf(machine)}/24`, 'dev', 'eth0');
      await on(
        machine,
        'nft',
        'add table ip faults; add chain ip faults input { type filter hook input priority 0; }',
      );
    }
    const closeGossip = async (machine: string) => {
      for (const match of ['ip protocol udp', 'tcp dport 7947', 'tcp sport 7947'])
        await drop(machine, match);
    };
    await closeGossip('told');
    await closeGossip('untold');

    const tokens = generateTokens();
    writeTokens(join(folder, 'tokens.json'), tokens);
    const urlOf = (id: string): string => `http://${network.address(id)}:8770`;
    const addressesOf = (id: string): string => `${overlayOf(id)},${network.address(id)}`;
    const settings = {
      MEMBERSHIP_MODE: 'swim',
      P2P_HEARTBEAT_INTERVAL: '1s',
      PEER_TIMEOUT: '6s',
      PEERS: VOTERS.map((id) => `${id}@${network.address(id)}`).join(','),
      RAFT_HOST: '0.0.0.0',
      RAFT_ELECTION: '1s',
      CLUSTER_SECRET: 'the-secret-of-this-cluster',
      P2P_PORT: '8770',
      HTTP_TLS: 'off',
      AUTH_TOKENS_FILE: join(folder, 'tokens.json'),
    };
    await Promise.all(
      VOTERS.map((id) =>
        startNode({
          directory: join(folder, id),
          nodeId: id,
          under: network.under(id),
          settings: { ...settings, HOST: network.address(id), SWIM_ADDRESSES: addressesOf(id) },
        }),
      ),
    );
    const quorate = connect(urlOf('n1'), { token: tokens.watcher, timeoutMs: 120_000 });
    const doors = ['n3', 'n2'].map(urlOf).join(',');
    const agent = (name: string, ...words: string[]) =>
      startAgent(
        ['--join', doors, '--token', tokens.workers, '--as', name, ...words],
        network.under(name),
      );
    agent('gpu', '--address', addressesOf('gpu'));
    agent('told', '--relay-peers', doors.replaceAll('http://', ''));
    agent('untold');
    const members = await until('all gossip', async () => {
      const alive = await aliveMembers(quorate);
      return alive.length === MACHINES.length && alive.at(-1)!.via !== null && alive;
    });
    expect(members.slice(-2)).toMatchObject([
      { id: 'told', addresses: [], via: expect.any(String) },
      { id: 'untold', via: expect.any(String) },
    ]);
    const { last } = await quorate.log.stats();
    const changes = async () =>
      (await loggedEvents(quorate, last)).map(({ node_id, event }) => `${node_id} ${event}`);

    // The overlay dies. And whatever two of the voters send to one agent is lost, so it can neither report nor dial a relay.
    for (const machine of MACHINES) await drop(machine, `ip daddr ${OVERLAY}.0/24`);
    for (const voter of ['n2', 'n3']) await drop('gpu', `ip saddr ${network.address(voter)}`);
    await pause(FAULT_MS);
    expect(await changes()).toEqual([]);

    // The first relay goes silent.
    await network.unplug('n3');
    await pause(FAULT_MS);
    await until('its death is logged', async () => (await changes()).length > 0);
    await until(
      'both use the other relay',
      async () => (await aliveMembers(quorate)).filter(({ via }) => via === 'n2').length === 2,
    );
    expect(await changes()).toEqual(['n3 dead']);

    await network.unplug('gpu');
    await until('the end of the last path is logged', async () => (await changes()).length > 1);
    expect(await changes()).toEqual(['n3 dead', 'gpu dead']);
  },
);
