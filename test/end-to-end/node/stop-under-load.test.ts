/** A node that is told to stop finishes what it took, refuses what is new, and is gone within its limit. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect, type QuorateError } from '../../../src/client/client.ts';
import { isReady } from '../../support/processes/refused.ts';
import { startNode } from '../../support/processes/fixtures.ts';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { auditNode, Ledger, NO_BREACHES } from '../../support/processes/ledger.ts';
import { Load, resolveDoubts } from '../../support/processes/load.ts';

/** Generous: on a machine that stands still for a while nobody is cut off who was to be waited for. */
const STOP_TIMEOUT_MS = 60_000;
const SETTINGS = { STOP_TIMEOUT: '60s' };
/** The longest poll there is: who waits for it to end by itself waits longer than any stop may take. */
const POLL_SECONDS = 60;

test('SIGTERM under load, three times: exit 0 within the limit, nothing acknowledged is lost, and the exit was clean', async () => {
  const directory = join(await temporaryFolder(), 'data');
  const ledger = new Ledger();
  const node = await startNode({ directory, settings: SETTINGS });
  const load = await Load.start(node.url, { ledger, http: 8, pipelined: 64 });
  await load.reaches(500);

  const told = Date.now();
  node.signal('SIGTERM');
  // Whoever is impatient changes nothing.
  await until('the node has begun to stop', () => /"msg":"stopping"/.test(node.output));
  node.signal('SIGTERM');
  node.signal('SIGTERM');
  // What comes now is told that the node is going away, or finds nobody.
  await until('new requests are refused', () => isRefused(node.url));
  expect(await node.ended()).toEqual({ code: 0, signal: null });
  expect(Date.now() - told).toBeLessThan(STOP_TIMEOUT_MS);
  await load.stop();
  const strange = load.refusals.filter(
    (refusal) => refusal.kind === 'refused' && refusal.code !== 'shutting-down',
  );
  expect(strange).toEqual([]);

  const again = await startNode({ directory });
  const { recovery } = await connect(again.url).cluster.status();
  expect(recovery).toMatchObject({ unclean_exit: false, dropped_bytes: 0 });
  await resolveDoubts(again.url, ledger);
  expect(await auditNode(again.url, ledger)).toEqual(NO_BREACHES);
});

async function isRefused(url: string): Promise<boolean> {
  const refusal = (await connect(url)
    .propose('add_work', {}, { retry: false })
    .catch((error: unknown) => error)) as QuorateError;
  // It was still serving if it says that the command lacks its id.
  expect(['unreachable', 'commit-unknown', 'validation-failed', 'shutting-down']).toContain(
    refusal.code,
  );
  return refusal.code !== 'validation-failed';
}

test('a client that never hangs up does not keep a node from stopping', async () => {
  const directory = join(await temporaryFolder(), 'data');
  const node = await startNode({ directory, settings: { STOP_TIMEOUT: '1s' } });
  const poll = { after: 1, waitSeconds: POLL_SECONDS };
  const parked = connect(node.url)
    .log.read(poll, { retry: false })
    .catch(() => undefined);
  await until('somebody waits', () => isReady(node));
  const told = Date.now();
  expect((await node.stop()).code).toBe(0);
  expect(Date.now() - told).toBeLessThan((POLL_SECONDS * 1_000) / 2);
  await parked;
});
