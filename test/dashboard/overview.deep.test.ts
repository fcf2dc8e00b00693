/** In the browser: each problem leads to exactly its rows, and the timeline leads to a moment. */
import { expect, test } from 'vitest';
import { connect } from '../../src/client/client.ts';
import { until } from '../support/condition.ts';
import { temporaryFolder } from '../support/folder.ts';
import { startNode } from '../support/processes/fixtures.ts';
import { browser, settle, show, visit } from './browser.ts';

const ERROR = 'ValueError: <b>`bad`</b> \u202e';

async function startTroubledFleet(): Promise<string> {
  const settings = { P2P_HEARTBEAT_INTERVAL: '500ms', PEER_TIMEOUT: '2s' };
  const { url } = await startNode({ directory: await temporaryFolder(), settings });
  const client = connect(url);
  for (const node_id of ['gpu-1', 'gpu-2'])
    await client.nodes.register({ node_id, gpu_model: 'H100', gpu_count: 2, worker: {} });
  for (const work_id of ['bad-1', 'bad-2']) {
    await client.propose('add_work', { work_id, requires: { min_gpus: 2 } });
    const { index } = await client.propose('claim_work', { node_id: 'gpu-2', work_id });
    await client.propose('fail_work', { work_id, token: index, error: ERROR, retryable: false });
  }
  await client.propose('add_work', { work_id: 'fine' });
  await client.propose('add_work', { work_id: 'lost', queue: 'unserved' });
  await client.nodes.register({ node_id: 'gpu-2', worker: {}, reports: true });
  await until('it is found dead', async () => (await client.nodes.get('gpu-2'))?.state === 'dead');
  return url;
}

test('problems link to their rows, and the timeline to a moment', async () => {
  const { page, faults } = await visit(await browser(), await startTroubledFleet());
  const rowsBehind = async (name: string): Promise<readonly string[]> => {
    await show(page, '');
    await page.getByRole('link', { name }).click();
    await settle(page);
    await page.locator('tbody tr').first().waitFor();
    return page
      .locator('tbody tr')
      .evaluateAll((rows) => rows.map((row) => String(row.querySelector('a')?.textContent)));
  };
  expect(await rowsBehind('gpu-2 is dead')).toEqual(['gpu-2']);
  expect(await rowsBehind('1 item in unserved cannot start')).toEqual(['lost']);
  expect(await rowsBehind('2 items failed with the same error')).toEqual(['bad-1', 'bad-2']);
  expect(await page.locator('.alert-detail').innerText()).toBe('ValueError: <b>`bad`</b> \\u202e');

  await show(page, 'nodes/gpu-2');
  await page.locator('.track .mark-dead').click();
  await page.waitForURL(/at=\d+/);
  await settle(page);
  await page
    .locator('.track svg')
    .last()
    .click({ position: { x: 5, y: 5 } });
  await page.waitForURL(/at_time=/);
  await settle(page);
  expect(await page.locator('.track .mark-dead').count()).toBe(0);
  expect(faults).toEqual([]);
});
