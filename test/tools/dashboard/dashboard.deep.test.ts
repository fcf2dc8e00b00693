/** The dashboard with the fleet of `tools/dashboard`: 50 machines and 100 000 items. */
import { expect, onTestFinished, test } from 'vitest';
import { DEAD_MACHINE } from '../../../tools/dashboard/cast.ts';
import { Night } from '../../../tools/dashboard/night.ts';
import { allViews } from '../../../tools/dashboard/pictures.ts';
import { sendReports } from '../../../tools/dashboard/reports.ts';
import { startShiftedNode } from '../../../tools/dashboard/shifted-node.ts';
import { browser, expectAllWell, show, visit } from '../../dashboard/browser.ts';
import { temporaryFolder } from '../../support/folder.ts';

const MINUTES = 30;

test('with 50 machines and 100 000 items each view is well, and one item is found by its id', async () => {
  const node = await startShiftedNode(await temporaryFolder(), (MINUTES + 1) * 60_000);
  onTestFinished(() => node.stop());
  await new Night(node, { minutes: MINUTES, items: 100_000 }).play(() => undefined);
  await sendReports(node.url);
  const visited = await visit(await browser(), node.url);
  await expectAllWell(visited, 'large', allViews(), 2);

  const { page } = visited;
  await show(page, `nodes/${DEAD_MACHINE}`);
  await page.locator('.heading').getByText('dead').waitFor();
  await show(page, 'work');
  await page.getByRole('link', { name: 'All 100,000' }).waitFor();
  await page.getByLabel('Find an item').fill('sweep-99999');
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { name: 'sweep-99999' }).waitFor();
  // The matches are the oldest rows, behind many pages of the API that have none.
  await show(page, 'work?search=finetune-1&sort=-added');
  expect(await page.locator('td[data-title=Item]').last().innerText()).toBe('finetune-1');
  await show(page, 'work?sort=-item');
  expect(await page.locator('td[data-title=Item]').first().innerText()).toBe('sweep-99999');
});
