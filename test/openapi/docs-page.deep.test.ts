/** The documentation page in a browser. `SCREENSHOTS=DIR` keeps pictures of it. */
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Asking } from '../api/ask.ts';
import { type RunningNode, startNode } from '../support/api/running-node.ts';
import { browser, type Look, LOOKS, visit, wrongWith } from '../dashboard/browser.ts';

let node: RunningNode;
let url: string;
beforeAll(async () => {
  node = await startNode();
  url = `${await node.server.listen({ port: 0, host: '127.0.0.1' })}/docs`;
});
afterAll(() => node.stop());

async function keep(page: Page, { width, colorScheme }: Look): Promise<void> {
  const directory = process.env['SCREENSHOTS'];
  if (directory === undefined) return;
  await page.screenshot({ path: join(directory, `docs-${width}-${colorScheme}.png`) });
}

test('it can be read on wide and narrow screens, light and dark', async () => {
  const chromium = await browser();
  // Two opposite looks cover both widths and both colour schemes. Checking the long page takes most of the time.
  for (const look of [LOOKS[0], LOOKS[3]]) {
    const { page, faults } = await visit(chromium, `${url}#addWork`, look);
    await page.locator('#addWork').getByRole('heading', { name: 'Example' }).waitFor();
    await keep(page, look);
    expect(await wrongWith(page), JSON.stringify(look)).toEqual([]);
    expect(faults).toEqual([]);
    await page.close();
  }
});

test('a read can be sent, and what users wrote is shown as text', async () => {
  const markup = '<img src=x onerror=alert(1)>';
  await new Asking(node.server).post('/v1/work', { work_id: 'w', config: { markup } });
  // With the policy of the page in force: it has to allow the page's own script and style.
  const page = await (await browser()).newPage();
  const faults: string[] = [];
  page.on('console', (line) => line.type() === 'error' && faults.push(line.text()));
  await page.goto(url);
  await page.getByLabel('Find an operation').fill('/v1/work/{work_id} get');
  const operation = page.locator('#getWork');
  await page.locator('#addWork').waitFor({ state: 'hidden' });
  await operation.locator('summary').click();
  await operation.getByLabel('work_id').fill('w');
  await operation.getByRole('button', { name: 'Send' }).click();
  const answer = operation.locator('pre[role=status]');
  await answer.filter({ hasText: '200 OK' }).waitFor();
  expect(await answer.textContent()).toContain(JSON.stringify(markup));
  expect(await answer.locator('img').count()).toBe(0);
  expect(await page.locator('#addWork form').count()).toBe(0);
  expect(faults).toEqual([]);
});
