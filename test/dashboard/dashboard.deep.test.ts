/** The dashboard, as people see it: on an empty node and while work moves. `test/tools/dashboard` has a large fleet. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../src/client/client.ts';
import { startCluster, startNode } from '../support/processes/fixtures.ts';
import { until } from '../support/condition.ts';
import { temporaryFolder } from '../support/folder.ts';
import { browser, expectAllWell, photograph, show, visit, wrongWith } from './browser.ts';
import { startSubPathProxy } from './sub-path-proxy.ts';

const PROJECT = join(import.meta.dirname, '../..');
const VIEWS = [
  '',
  'queues',
  'work',
  'nodes',
  'timeline',
  'jobs',
  'measurements',
  'locks',
  'assignments',
  'training',
  'webhooks',
  'log',
];
const MARKUP = '<img src=x onerror="document.title=1">';

function write(url: string, path: string, body: object): Promise<Record<string, unknown>> {
  return connect(url).request({ method: 'POST', path, body });
}

/** A minute of windows from three nodes. In the newest step, p50 is 12, p95 is 120 and p99 is 240. */
async function measure(url: string, job_id: string): Promise<void> {
  const start = Date.now() - 60_000;
  const shares = [
    ['fast', 1, 90],
    ['slow', 10, 7],
    ['slowest', 20, 3],
  ] as const;
  for (let sequence = 1; sequence <= 12; sequence++)
    for (const [node_id, factor, count] of shares) {
      const value = sequence * factor;
      const windows = [
        { job_id, count, sum: value * count, min: value, max: value, values: [{ value, count }] },
      ];
      const at = start + sequence * 5_000;
      await connect(url).propose('flush_stats_window', {
        node_id,
        boot: 'first',
        sequence,
        at,
        duration_ms: 5_000,
        windows,
      });
    }
}

test('an empty node offers a sample, and its work moves while one looks on', async () => {
  const { url } = await startNode({ directory: await temporaryFolder() });
  const seen = await visit(await browser(), url);
  const { page, faults } = seen;
  await expectAllWell(seen, 'empty', VIEWS, 1);
  await show(page, '');
  await page.getByRole('button', { name: 'Run the sample' }).click();
  await page.getByRole('link', { name: 'sample', exact: true }).first().waitFor();
  await until('all is done', async () => {
    const queue = await connect(url).queues.get('sample');
    return queue?.totals.completed === 24;
  });
  expect(faults).toEqual([]);
});

test('every row can be reached, text of users stays text, and items can be cancelled and retried', async () => {
  const settings = { WEBHOOK_KEY: 'ab'.repeat(32), WEBHOOK_ALLOW: '127.0.0.1' };
  const { url } = await startNode({ directory: await temporaryFolder(), settings });
  await connect(url).training.configure('hex8_2p', {});
  const secret = `whsec_${Buffer.alloc(32, 7).toString('base64')}`;
  await connect(url).webhooks.put('alerts', { url: `${url}/no-receiver`, secret });
  const ids = Array.from({ length: 120 }, (_nothing, number) => `item-${number}`);
  const items = ids.map((work_id) => ({ work_id, max_attempts: 1, config: { note: MARKUP } }));
  await write(url, '/v1/work/batch', { items });
  const [held] = (await write(url, '/v1/work/claim', { node_id: 'gpu-7' }))['claimed'] as [
    { work_id: string; token: number },
  ];
  await write(url, `/v1/work/${held.work_id}/fail`, {
    token: held.token,
    error: `${MARKUP}\u001b\u202e`,
  });
  await connect(url).locks.acquire('deploy', { owner: 'gpu-7', ttl_seconds: 600 });
  const node = { node_id: 'gpu-7', gpu_model: 'H100', gpu_count: 8 };
  await write(url, '/v1/commands', { type: 'register_node', data: node });
  const { jobs, assignments } = connect(url);
  await assignments.assign({ job_id: 'j'.repeat(128), node_id: 'gpu-7' });
  await measure(url, 'load');
  await jobs.set('load', { target_dcs: ['east'] });
  const manager = { manager_id: 'manager-1', manager_addr: MARKUP };
  await jobs.manage({ job_id: 'load', dc_id: 'east' }, manager);
  const visited = await visit(await browser(), url);
  const { page, faults } = visited;
  const details = [`work/${held.work_id}`, 'queues/default', 'jobs/load', 'locks/deploy', 'log/5'];
  await expectAllWell(visited, 'filled', [...VIEWS, ...details], 1);
  for (const view of ['assignments?node=gpu-7', 'locks?owner=gpu-7', 'work?status=dead']) {
    await show(page, view);
    expect(await page.locator('tbody tr').count(), view).toBe(1);
  }
  await show(page, 'webhooks');
  await page.locator('td[data-title=Waiting] a').click();
  await page.getByRole('table', { name: 'Waiting events' }).getByText('work_dead').waitFor();
  await show(page, 'work');
  const seen = new Set<string>();
  const next = page.getByRole('button', { name: 'Next' });
  for (let place = 1; ; place++) {
    await page.getByText(`Page ${place}`).waitFor();
    await page.locator('tbody tr').first().waitFor();
    for (const id of await page.locator('td[data-title=Item]').allInnerTexts()) seen.add(id);
    if (await next.isDisabled()) break;
    await next.click();
  }
  expect([...seen].toSorted()).toEqual(ids.toSorted());

  await show(page, `work/${held.work_id}`);
  const escaped = `${MARKUP}\\u001b\\u202e`;
  expect(await page.locator('pre.error').innerText()).toBe(escaped);
  await page.locator('.steps').getByText(escaped).waitFor();
  await show(page, 'work?status=dead');
  expect(await page.locator('td.wide').innerText()).toBe(escaped);
  await show(page, `work/${held.work_id}`);
  await page.getByRole('button', { name: 'Try it again' }).click();
  page.on('dialog', (dialog) => void dialog.accept());
  await page.getByRole('button', { name: 'Cancel this item' }).click();
  await until('it is cancelled', async () => {
    const item = await connect(url).work.get(held.work_id);
    return item?.status === 'cancelled';
  });
  expect(faults).toEqual([]);
});

test('the percentiles of a job are plotted, merged over its nodes', async () => {
  const { url } = await startNode({ directory: await temporaryFolder() });
  const { page, faults } = await visit(await browser(), url);
  await show(page, 'measurements');
  await page.getByRole('textbox', { name: 'Job' }).fill('load');
  await page.keyboard.press('Enter');
  await page.getByText('There are no measurements').waitFor();
  await measure(url, 'load');
  await page.getByRole('img', { name: 'Percentiles: p50 12, p95 120, p99 240' }).waitFor();
  await page.locator('.chart-legend').getByText('240', { exact: true }).waitFor();
  await page.getByText('in steps of 5 s').click();
  expect(await page.locator('details tbody tr').count()).toBe(12);
  expect(await wrongWith(page)).toEqual([]);
  await photograph(page, 'percentiles');
  await page.getByLabel('Last').selectOption('1 h');
  await page.getByText('in steps of 1 min').waitFor();

  const quorate = connect(url, { timeoutMs: 120_000 });
  await quorate.groups.create({ id: 'job/own', kind: 'job' });
  const measured = quorate.measure('m1', { group: 'job/own' });
  measured.add('load', 7);
  await measured.stop();
  await page.getByRole('textbox', { name: 'Group' }).fill('job/own');
  await page.keyboard.press('Enter');
  await page.getByRole('img', { name: 'Percentiles: p50 7, p95 7, p99 7' }).waitFor();
  expect(faults).toEqual([]);
});

test('an item that does not exist is not shown with the fields of the one before', async () => {
  const { url } = await startNode({ directory: await temporaryFolder() });
  await connect(url).work.add({ work_id: 'w1' });
  const { page } = await visit(await browser(), url);
  await show(page, 'work/w1');
  await show(page, 'work/missing');
  await page.getByRole('alert').waitFor();
  expect(await page.locator('main').innerText()).not.toContain('w1');
});

test('the log of a node that is cut off shows the reason, and the entries that the node has', async () => {
  const cluster = await startCluster(['a', 'b']);
  const work_id = await cluster.write('a');
  const { page } = await visit(await browser(), cluster.node('a').url);
  await show(page, 'log');
  await page.getByText(work_id).waitFor();
  await cluster.kill('b');
  const reason = page.getByText('lost contact with the majority');
  await reason.waitFor();
  await page.reload();
  await reason.waitFor();
  expect(await page.getByText(work_id).count()).toBe(1);
  await cluster.start('b');
  await page.getByText('Not connected').waitFor({ state: 'detached' });
});

test('the page has less than 200 KB when it is compressed', async () => {
  const { url } = await startNode({ directory: await temporaryFolder() });
  let bytes = 0;
  for (const path of ['/', '/page/app.js', '/page/app.css']) {
    const answer = await fetch(`${url}${path}`);
    expect(answer.status).toBe(200);
    bytes += gzipSync(await answer.text()).length;
  }
  expect(bytes).toBeLessThan(200_000);
});

test('during the demo, while work moves, the views that move are well', async () => {
  const demo = spawn(
    process.execPath,
    ['--import', 'tsx', 'tools/demo/demo.ts', '--seconds', '600'],
    {
      cwd: PROJECT,
      stdio: ['ignore', 'pipe', 'ignore'],
    },
  );
  onTestFinished(async () => {
    demo.kill('SIGINT');
    if (demo.exitCode === null && demo.signalCode === null) await once(demo, 'exit');
  });
  let said = '';
  demo.stdout.setEncoding('utf8').on('data', (text: string) => (said += text));
  const url = await until('the demo runs', () => /watch it in a browser: (\S+)/.exec(said)?.[1]);
  const moving = ['', 'queues', 'work', 'nodes', 'log'];
  await expectAllWell(await visit(await browser(), url), 'demo', moving, 1);
  expect(demo.exitCode, 'it still runs').toBe(null);
});

test('below a sub-path of a proxy, a node with tokens asks for one, and offers what its role allows', async () => {
  const directory = await temporaryFolder();
  const tokens = join(directory, 'tokens.json');
  const entries = (['reader', 'operator'] as const).map((role) => ({
    actor: `a-${role}`,
    role,
    token: `token-of-the-${role}`,
  }));
  await writeFile(tokens, JSON.stringify(entries));
  const { url } = await startNode({
    directory: join(directory, 'data'),
    settings: { AUTH_TOKENS_FILE: tokens },
  });
  await connect(url, { token: 'token-of-the-operator' }).work.add({ work_id: 'w1' });
  const proxy = await startSubPathProxy(url, '/tools/quorate');

  // The address lacks the slash at its end.
  const { page, faults } = await visit(await browser(), `${proxy.url}#/work`);
  const signIn = async (token: string): Promise<void> => {
    await page.getByLabel('Access token').fill(token);
    await page.getByRole('button', { name: 'Sign in' }).click();
  };
  await page.getByLabel('Access token').waitFor();
  expect(await wrongWith(page)).toEqual([]);
  expect(faults).toEqual([]);
  await signIn('token-of-a-stranger');
  await page.getByRole('alert').filter({ hasText: 'not accepted' }).waitFor();

  const cancel = page.getByRole('button', { name: 'Cancel this item' });
  await signIn('token-of-the-reader');
  await page.getByText('a-reader (reader)').waitFor();
  await page.getByRole('link', { name: 'w1' }).waitFor();
  expect(await page.getByRole('checkbox').count()).toBe(0);
  await show(page, 'work/w1');
  await page.getByText('pending').first().waitFor();
  expect(await cancel.count()).toBe(0);
  await page.getByRole('button', { name: 'Sign out' }).click();
  await signIn('token-of-the-operator');
  await cancel.waitFor();

  expect((await page.context().cookies()).map(({ path }) => path)).toEqual(['/tools/quorate/']);
  await show(page, 'log');
  await page
    .getByRole('row')
    .filter({ hasText: /add_work.*w1.*a-operator/ })
    .waitFor();
  expect(proxy.upgrades).toHaveLength(1);
  await page.getByRole('link', { name: 'API' }).click();
  await page.getByRole('link', { name: 'dashboard', exact: true }).click();
  await page.getByText('a-operator (operator)').waitFor();
  expect(proxy.outside).toEqual([]);
});
