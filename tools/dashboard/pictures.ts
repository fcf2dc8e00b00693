/** Takes pictures of the dashboard in Chromium. */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import {
  changeLook,
  type Look,
  launchBrowser,
  settle,
  show,
  visit,
} from '../../test/support/browser.ts';
import { DEAD_MACHINE } from './cast.ts';

const LOOKS: Readonly<Record<string, Look>> = {
  light: { width: 1360, colorScheme: 'light' },
  dark: { width: 1360, colorScheme: 'dark' },
  phone: { width: 375, colorScheme: 'light' },
};

const PAST_MS = 60_000;

export function allViews(): readonly string[] {
  return [
    '',
    'work',
    'work?status=held',
    'work?status=failures',
    'work/gauntlet-v42-1',
    'work/gauntlet-v43-1',
    'work/publish-v42',
    `work?status=held&at_time=${Date.now() - 20 * 60_000}`,
    'queues',
    'queues/evaluate',
    'training',
    'nodes',
    `nodes/${DEAD_MACHINE}`,
    'timeline',
    'assignments',
    'locks',
    'jobs',
    'jobs/load-test-7',
    'measurements',
    'log',
    'webhooks',
  ];
}

function inThePast(view: string): string {
  if (view.includes('at_time=')) return view;
  return `${view}${view.includes('?') ? '&' : '?'}at_time=${Date.now() - PAST_MS}`;
}

/** Saves a picture of each view in each look, and in the past. Returns the errors that the browser reported. */
export async function photographViews(
  url: string,
  views: readonly string[],
  directory: string,
): Promise<readonly string[]> {
  await mkdir(directory, { recursive: true });
  const browser = await launchBrowser();
  try {
    const { page, faults } = await visit(browser, url);
    for (const view of views) {
      const stem = join(
        directory,
        view.replaceAll(/\d{13}/g, '').replaceAll(/\W/g, '-') || 'overview',
      );
      await show(page, view);
      for (const [name, look] of Object.entries(LOOKS)) {
        await changeLook(page, look);
        await page.screenshot({ path: `${stem}.${name}.png` });
      }
      await changeLook(page, LOOKS['light'] as Look);
      await show(page, inThePast(view));
      await page.screenshot({ path: `${stem}.past.png` });
    }
    return faults;
  } finally {
    await browser.close();
  }
}

/** Saves the picture of the README: the overview. */
export async function photographOverview(url: string, path: string): Promise<void> {
  const browser = await launchBrowser();
  try {
    const { page } = await visit(browser, url);
    await page.setViewportSize({ width: 1440, height: 1030 });
    await show(page, '');
    await page.locator('canvas').first().waitFor();
    await settle(page);
    await page.screenshot({ path, clip: { x: 0, y: 0, width: 1440, height: 982 } });
  } finally {
    await browser.close();
  }
}
