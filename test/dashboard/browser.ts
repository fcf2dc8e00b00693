/** A browser whose pages end with the test, and the checks that every view must pass. */
import type { Browser } from 'playwright-core';
import { afterAll, expect, onTestFinished } from 'vitest';
import {
  changeLook,
  launchBrowser,
  LOOKS,
  photograph,
  show,
  type Visit,
  wrongWith,
} from '../support/browser.ts';

export {
  changeLook,
  type Look,
  LOOKS,
  photograph,
  settle,
  show,
  visit,
  wrongWith,
} from '../support/browser.ts';

/** The tests of a file share the process. Each visit has its own cookies and cache. */
let launched: Promise<Browser> | undefined;

afterAll(async () => {
  await (await launched)?.close();
  launched = undefined;
});

export async function browser(): Promise<Browser> {
  const started = await (launched ??= launchBrowser());
  onTestFinished(async () => {
    await Promise.all(started.contexts().map((context) => context.close()));
  });
  return started;
}

/**
 * Checks each view in two opposite looks, or with `looks` 1 in one. The looks take turns from view to view, because the
 * check of accessibility takes most of the time.
 */
export async function expectAllWell(
  { page, faults }: Visit,
  state: string,
  views: readonly string[],
  looks: 1 | 2,
): Promise<void> {
  for (const [place, view] of views.entries()) {
    await show(page, view);
    for (const look of [LOOKS[place % 4]!, LOOKS[3 - (place % 4)]!].slice(0, looks)) {
      await changeLook(page, look);
      expect(await wrongWith(page), `${view} ${JSON.stringify(look)}`).toEqual([]);
      await photograph(page, `${state} ${look.width} ${look.colorScheme} ${view}`);
    }
  }
  await changeLook(page, LOOKS[0]);
  expect(faults).toEqual([]);
}
