/** Items in the dashboard: the story of one, lists of many, and both as they were. */
import { spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../src/client/client.ts';
import { until } from '../support/condition.ts';
import { temporaryFolder } from '../support/folder.ts';
import { startNode } from '../support/processes/fixtures.ts';
import { PROGRAM } from '../support/processes/quorate-command.ts';
import { browser, photograph, settle, show, visit, wrongWith } from './browser.ts';

const TRACEBACK =
  'Traceback (most recent call last):\n  File "a.py", line 1\n    run()\nValueError: no <b>model</b>';

interface Written {
  readonly index: number;
  readonly claimed: readonly { readonly token: number }[];
}

async function started() {
  const { url } = await startNode({ directory: await temporaryFolder() });
  const quorate = connect(url);
  const post = (path: string, body: object = {}): Promise<Written> =>
    quorate.request({ method: 'POST', path, body });
  const claim = async (work_id: string, node_id: string) =>
    (await post('/v1/work/claim', { node_id, work_id })).claimed[0]!.token;
  const fail = async (id: string, machine: string, error: string): Promise<Written> =>
    post(`/v1/work/${id}/fail`, { token: await claim(id, machine), error, delay_seconds: 0 });
  return { url, quorate, post, claim, fail, ...(await visit(await browser(), url)) };
}

function column(page: Page, title: string): Promise<string[]> {
  return page.locator(`td[data-title="${title}"]`).allInnerTexts();
}

/** Runs a worker whose command prints a line, and another once the file exists. */
function startWorker(url: string, folder: string): void {
  const script = `echo 'first <i>line</i>'; until [ -e ${folder}/go ]; do sleep 0.1; done; echo second line`;
  const words = [
    'worker',
    '--url',
    url,
    '--as',
    'gpu-2',
    '--state-dir',
    folder,
    '--',
    'sh',
    '-c',
    script,
  ];
  const worker = spawn(process.execPath, [PROGRAM, ...words], { stdio: 'ignore' });
  onTestFinished(() => void worker.kill('SIGKILL'));
}

test('the page of an item tells why it waits, its attempts, errors and output', async () => {
  const { url, post, fail, page, faults } = await started();
  await post('/v1/work', { work_id: 'train', config: { folded: 'away' } });
  await post('/v1/work', { work_id: 'report', queue: 'later', depends_on: ['train'] });
  await fail('train', 'gpu-1', TRACEBACK);
  await show(page, 'work/report');
  await page.locator('.reason').getByRole('link', { name: 'train' }).waitFor();
  await page.getByRole('table', { name: 'Dependencies' }).getByRole('link').click();
  expect(await page.locator('pre.error').innerText()).toBe(TRACEBACK);
  expect(await page.locator('main').innerText()).not.toContain('away');

  const folder = await temporaryFolder();
  startWorker(url, folder);
  const output = page.locator('pre.terminal');
  await output.getByText('first <i>line</i>').waitFor();
  await expect.poll(() => column(page, 'Outcome')).toEqual(['running', 'failed']);
  await writeFile(join(folder, 'go'), '');
  await expect.poll(() => output.innerText()).toBe('first <i>line</i>\nsecond line\n');
  await expect.poll(() => column(page, 'Outcome')).toEqual(['completed', 'failed']);
  expect(await column(page, 'Machine')).toEqual(['gpu-2', 'gpu-1']);
  expect(await page.locator('.steps li').first().innerText()).toMatch(/by loopback/);
  expect(await wrongWith(page)).toEqual([]);
  await photograph(page, 'story');

  await page.getByRole('link', { name: 'Attempt 1' }).click();
  const earlier = page.locator('section', { hasText: 'Error of attempt 1' });
  expect(await earlier.locator('pre').innerText()).toBe(TRACEBACK);
  await page.getByText('only `quorate worker` keeps output').waitFor();
  expect(faults).toEqual([]);
});

test('a list searches, sorts, and changes exactly the selected or the matching items', async () => {
  const { quorate, post, claim, fail, page, faults } = await started();
  const ids = Array.from({ length: 300 }, (_nothing, number) => `item-${number}`);
  await post('/v1/work/batch', { items: ids.map((work_id) => ({ work_id, max_attempts: 1 })) });
  await post('/v1/work', { work_id: 'spared', queue: 'other', priority: 99 });
  for (const id of ['item-1', 'item-2', 'item-3'])
    await fail(id, 'gpu-1', id === 'item-3' ? 'disk full' : TRACEBACK);
  await claim('item-4', 'gpu-1');
  const questions: string[] = [];
  page.on('dialog', (dialog) => questions.push(dialog.message()) && void dialog.accept());

  await show(page, 'work?sort=added');
  expect((await column(page, 'Item'))[0]).toBe('item-0');
  await page.getByRole('link', { name: 'Priority' }).click();
  await expect.poll(async () => (await column(page, 'Item'))[0]).toBe('spared');
  await page.getByRole('link', { name: 'Failures 3' }).click();
  await expect.poll(() => column(page, 'Item')).toHaveLength(3);
  await page.getByLabel('Find an item').fill('valueerror');
  await page.keyboard.press('Enter');
  await expect
    .poll(() => column(page, 'Progress or error'))
    .toEqual(Array(2).fill('ValueError: no <b>model</b>'));
  await page.getByLabel('Select item-2').check();
  await page.getByRole('button', { name: 'Retry 1 selected' }).click();
  await page.getByText('Retried 1 of 1 item.').waitFor();
  await expect.poll(() => column(page, 'Item')).toEqual(['item-1']);

  await show(page, 'work?queue=default');
  await page.getByRole('button', { name: 'Cancel all that match' }).click();
  await page.getByText('Cancelled 298 of 298 items.').waitFor();
  expect(questions).toEqual(['Retry 1 item?', 'Cancel 298 items?']);
  expect((await quorate.queues.get('default'))?.by_status).toMatchObject({ pending: 0, dead: 2 });
  expect((await quorate.work.get('spared'))?.status).toBe('pending');
  // Workers learn at once only of this command.
  await show(page, 'log?type=cancel_work');
  await expect.poll(() => column(page, 'Subjects')).toEqual(['item-4']);
  await show(page, 'log?fact=work_retried');
  await expect.poll(() => column(page, 'Command')).toEqual([expect.stringMatching(/^retry_/)]);
  expect(faults).toEqual([]);
});

test('the slider shows the past, its address can be shared, and actions are off', async () => {
  const { url, post, fail, page, faults } = await started();
  const { index } = await post('/v1/work', { work_id: 'w1', max_attempts: 1 });
  const second = Math.ceil(Date.now() / 1000);
  await until('the slider has room', () => Date.now() > (second + 1) * 1000);
  await fail('w1', 'gpu-1', 'it failed later');
  await show(page, 'work/w1');
  await page.getByRole('slider', { name: 'Moment' }).fill(String(second));
  await page.locator('.heading').getByText('pending').waitFor();
  await settle(page);
  expect(await page.locator('main').innerText()).not.toContain('failed later');
  expect(await page.getByRole('status').innerText()).toMatch(/^The past: .*Actions are off/);
  expect(await page.getByRole('button', { name: 'Cancel this item' }).isDisabled()).toBe(true);
  expect(await wrongWith(page)).toEqual([]);

  await page.getByRole('navigation').getByRole('link', { name: 'Items' }).click();
  await page.waitForURL(/#\/work\?at_time=/);
  await page.reload();
  await expect.poll(() => column(page, 'Status')).toEqual(['pending']);
  expect(await page.getByRole('button', { name: 'Cancel all' }).isDisabled()).toBe(true);
  await show(page, `log?at=${index}`);
  expect((await column(page, 'Entry'))[0]).toBe(String(index));
  await page.getByRole('link', { name: 'Back to now' }).click();
  await expect.poll(() => column(page, 'Command')).toContain('fail_work');
  expect(faults).toEqual([]);

  await page.goto(`${url}/#/work/w1`);
  await page.locator('pre.error').waitFor();
  await show(page, `work/w1?at=${index - 1}`);
  await page.getByRole('alert').waitFor();
  expect(await page.locator('main').innerText()).not.toMatch(/dead|pending/);
  await show(page, 'work?at_time=yesterday');
  await page.getByRole('alert').getByText('must look like').waitFor();
});

test('a long read of the past shows its progress, and a trimmed moment leads to the oldest', async () => {
  const { post, page } = await started();
  const { index } = await post('/v1/work', { work_id: 'w1' });
  const progress = { phase: 'folding', done: 1, total: 4 };
  let answer: object = { status: 503, json: { code: 'past-not-ready', progress } };
  await page.route(/\/v1\/work\?.*at_time=/, (route) => route.fulfill(answer));
  await page.evaluate(`location.hash = '#/work?at_time=${Date.now()}'`);
  await page.getByText(/Replaying the log\s*25 %/).waitFor();
  answer = { status: 410, json: { code: 'compacted', oldest: index } };
  await page.getByRole('link', { name: 'Show the oldest moment' }).click();
  await page.getByText(`after entry ${index}`).waitFor();
  await expect.poll(() => column(page, 'Item')).toEqual(['w1']);
});
