/**
 * The entry point of a gate or manager process. It sends its address to the parent, and exits with the parent.
 *
 *     PARTY='{"kind":"manager","name":"manager-east-1","datacenter":"east","urls":["http://127.0.0.1:8770"]}' \
 *     QUORATE_TOKEN=… tsx tools/demo/jobs/party-process.ts
 */
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { connect } from '../../../src/client/client.ts';
import { Gate, type Submission } from './gate.ts';
import { Manager } from './manager.ts';
import { sendHeartbeats, type Party, repeat } from './party.ts';

const POLL_MS = 200;
/** A third of the length of a lease. */
const RENEW_MS = 1_000;
/** A busy machine may take long to find another leader. */
const TIMEOUT_MS = 120_000;

/** The role and the configuration of the process. */
export type Part =
  | { readonly kind: 'gate'; readonly name: string; readonly urls: readonly string[] }
  | {
      readonly kind: 'manager';
      readonly name: string;
      readonly urls: readonly string[];
      readonly datacenter: string;
    };

async function runGate(party: Party): Promise<void> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const gate = new Gate(party, address);
  const take = async (request: IncomingMessage): Promise<number> => {
    await gate.submit((await json(request)) as Submission);
    return 202;
  };
  server.on('request', (request, response) => {
    const answered = take(request).catch(() => 503);
    void answered.then((status) => response.writeHead(status).end());
  });
  await gate.renewSession();
  process.send?.({ address });
  await Promise.all([
    repeat(() => gate.renewSession(), RENEW_MS),
    repeat(() => gate.poll(), POLL_MS),
  ]);
}

async function runManager(party: Party, datacenter: string): Promise<void> {
  const manager = new Manager(party, datacenter);
  process.send?.({ address: '' });
  await Promise.all([
    sendHeartbeats(party, { datacenter, role: 'manager' }),
    repeat(() => manager.holdLock(), RENEW_MS),
    repeat(() => manager.poll(), POLL_MS),
  ]);
}

const part = JSON.parse(process.env['PARTY'] ?? '') as Part;
const quorate = connect(part.urls, {
  token: process.env['QUORATE_TOKEN'],
  timeoutMs: TIMEOUT_MS,
});
process.once('disconnect', () => process.exit());
// The parent may have exited before the listener was added.
if (!process.connected) process.exit();
const party = { name: part.name, quorate, now: Date.now };
await (part.kind === 'gate' ? runGate(party) : runManager(party, part.datacenter));
