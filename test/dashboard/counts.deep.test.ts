/** In the browser: a count leads to exactly the rows that it counts. */
import type { Page } from 'playwright-core';
import { expect, test } from 'vitest';
import { connect } from '../../src/client/client.ts';
import { until } from '../support/condition.ts';
import { temporaryFolder } from '../support/folder.ts';
import { startNode } from '../support/processes/fixtures.ts';
import { browser, photograph, settle, show, visit, wrongWith } from './browser.ts';

type Client = ReturnType<typeof connect>;

async function start(settings: Record<string, string> = {}) {
  const { url } = await startNode({ directory: await temporaryFolder(), settings });
  return { client: connect(url), open: async () => visit(await browser(), url) };
}

/** Follows the count in the only row of a list. */
async function followCount(page: Page, view: string, name: string): Promise<void> {
  await show(page, view);
  await page.locator('tbody').getByRole('link', { name, exact: true }).click();
  await page.getByRole('link', { name: 'Whole history' }).waitFor();
  await settle(page);
  await photograph(page, `counts ${view}`);
}

async function entriesIn(page: Page, list: string): Promise<readonly number[]> {
  await page.locator(list).waitFor();
  const links = await page.locator(`${list} a`).allInnerTexts();
  return links.map((text) => Number(text.replace('entry ', '')));
}

/** Reports games until a run is triggered, and claims it. */
async function claimRun(client: Client) {
  await client.propose('report_training', { config: 'hex', games: 1000 });
  const isTriggered = async () => (await client.training.get('hex'))?.state === 'running';
  await until('a run is triggered', isTriggered);
  const work_id = String((await client.training.get('hex'))?.work_id);
  const { index } = await client.propose('claim_work', { node_id: 'gpu-1', work_id });
  return { work_id, token: index };
}

test('moves, runs and repeats lead to their entries, and to no others', async () => {
  const { client, open } = await start({ TRAINING_INTERVAL_HOURS: '1s' });
  const { page, faults } = await open();
  const assigned = await client.propose('assign_job', {
    job_id: 'a1',
    job_type: 'eval',
    node_id: 'gpu-1',
  });
  const move = async (token: number, node_id: string): Promise<number> =>
    (await client.propose('reassign_job', { job_id: 'a1', token, node_id })).index;
  const first = await move(assigned.index, 'gpu-2');
  await client.propose('start_job', { job_id: 'a1', token: first });
  const second = await move(first, 'gpu-3');
  await followCount(page, 'assignments', '2');
  expect(await entriesIn(page, '.steps')).toEqual([second, first]);

  await client.propose('fail_work', { ...(await claimRun(client)), error: 'x', retryable: false });
  const completed = await client.propose('complete_work', await claimRun(client));
  await followCount(page, 'training', '1');
  expect(await entriesIn(page, '.steps')).toEqual([completed.index]);

  const { index: token } = await client.propose('acquire_lock', { name: 'l', owner: 'ann' });
  const renewals: number[] = [];
  for (let turn = 0; turn < 3; turn++) {
    renewals.unshift(
      (await client.propose('renew_lock', { name: 'l', owner: 'ann', token })).index,
    );
    await expect(
      client.propose('renew_lock', { name: 'l', owner: 'ann', token: 1 }),
    ).rejects.toThrow();
  }
  await show(page, 'locks/l');
  await page
    .locator('.steps li', { hasText: 'renewed' })
    .getByRole('button', { name: '3 times' })
    .click();
  expect(await entriesIn(page, '.steps .steps')).toEqual(renewals);
  expect(await wrongWith(page)).toEqual([]);
  await photograph(page, 'counts repeats');
  expect(faults).toEqual([]);
});

test('less urgent problems, a legend and the subjects of an entry lead to their rows', async () => {
  const { client, open } = await start();
  const items = Array.from({ length: 52 }, (_, at) => ({ work_id: `w${at}`, queue: `q${at}` }));
  const added = await client.propose('add_work_batch', { items });
  const { page, faults } = await open();
  await page.getByRole('link', { name: '2 less urgent problems' }).waitFor();
  const urgent = await page.locator('.alert-head a').allInnerTexts();
  await page.getByRole('link', { name: '2 less urgent problems' }).click();
  await page.getByRole('heading', { name: 'Less urgent problems' }).waitFor();
  await settle(page);
  const others = await page.locator('.alert-head a').allInnerTexts();
  expect([others.length, new Set([...urgent, ...others]).size]).toEqual([2, 52]);
  await photograph(page, 'counts problems');
  await page.locator('.alert-head a').last().click();
  await page
    .locator('tbody')
    .getByRole('link', { name: /^w\d+$/ })
    .waitFor();

  await show(page, 'queues/q7');
  await page.locator('.chart-legend').getByRole('link', { name: '1', exact: true }).click();
  await page.getByRole('link', { name: 'w7', exact: true }).waitFor();
  expect(await page.locator('tbody tr').count()).toBe(1);

  await show(page, `log/${added.index}`);
  expect(await page.locator('.facts a[title=work]').count()).toBe(52);
  await photograph(page, 'counts entry');
  expect(faults).toEqual([]);
});

test('the lease that ends first is found behind a thousand others', async () => {
  const { client, open } = await start();
  const items = Array.from({ length: 1000 }, (_, at) => ({ work_id: `w${at}` }));
  await client.propose('add_work_batch', { items });
  await client.propose('add_work', { work_id: 'soonest', queue: 'other' });
  for (let batch = 0; batch < 10; batch++)
    await client.propose('claim_work', {
      node_id: 'gpu-1',
      filter: { max: 100 },
      lease_seconds: 7200,
    });
  await client.propose('claim_work', { node_id: 'gpu-2', work_id: 'soonest', lease_seconds: 3600 });
  expect((await client.work.stats()).by_status.claimed).toBe(1001);
  const { page } = await open();
  const first = page
    .locator('.card', { hasText: 'Leases about to end' })
    .locator('tbody a')
    .first();
  expect(await first.innerText()).toBe('soonest');
});
