/** The dashboard in Debian's Chromium, and what must never be wrong with a page. */
import { join } from 'node:path';
import axe from 'axe-core';
import { type Browser, chromium, type Page } from 'playwright-core';
import { onTestFinished } from 'vitest';
import { until } from '../../support/condition.ts';

/** Another browser of the Chromium family may be named. */
const CHROMIUM = process.env['CHROMIUM'] ?? '/usr/bin/chromium';
const QUIET = ['--disable-background-networking', '--disable-component-update', '--disable-sync'];

/** What takes a second takes many on a machine that has other things to do. */
const ANSWER_MS_MAX = 120_000;

export const LOOKS = [
  { width: 1280, colorScheme: 'light' },
  { width: 1280, colorScheme: 'dark' },
  { width: 375, colorScheme: 'light' },
  { width: 375, colorScheme: 'dark' },
] as const;
export type Look = (typeof LOOKS)[number];

export async function browser(): Promise<Browser> {
  const started = await chromium.launch({ executablePath: CHROMIUM, args: QUIET });
  onTestFinished(() => started.close());
  return started;
}

export interface Visit {
  readonly page: Page;
  /** Errors on the console, exceptions, and requests that left the node. */
  readonly faults: string[];
}

export async function visit(by: Browser, url: string, look: Look = LOOKS[0]): Promise<Visit> {
  const { width, colorScheme } = look;
  const context = await by.newContext({
    viewport: { width, height: 800 },
    colorScheme,
  });
  context.setDefaultTimeout(ANSWER_MS_MAX);
  const page = await context.newPage();
  const faults: string[] = [];
  page.on('console', (line) => line.type() === 'error' && faults.push(line.text()));
  page.on('pageerror', (error) => faults.push(error.message));
  page.on('request', (request) => {
    const { host, protocol } = new URL(request.url());
    if (protocol !== 'data:' && host !== new URL(url).host) faults.push(`asked ${request.url()}`);
  });
  await page.goto(url);
  return { page, faults };
}

/** Shows a view and waits until it has its first answers. */
export async function show(page: Page, view: string): Promise<void> {
  await page.goto(`${new URL(page.url()).origin}/#/${view}`);
  // Until the page has followed the address, it shows the view before.
  const [name, id] = view.split(/\/|\?.*/);
  await page.locator(`nav a[aria-current][href="#/${name}"]`).waitFor();
  if (id) await until(`${view} is shown`, async () => (await page.title()).startsWith(id));
  await page.getByText('Loading…').first().waitFor({ state: 'detached' });
}

/** Saves a picture of the page, if `SCREENSHOTS` names a directory. */
export async function photograph(page: Page, name: string): Promise<void> {
  const directory = process.env['SCREENSHOTS'];
  if (directory === undefined) return;
  await page.screenshot({ path: join(directory, `${name.replaceAll(/\W/g, '-')}.png`) });
}

/** What is wrong with the page as it stands: accessibility, and scrolling sideways. */
export async function wrongWith(page: Page): Promise<readonly string[]> {
  const beyond = Number(await page.evaluate('document.documentElement.scrollWidth - innerWidth'));
  if ((await page.evaluate('typeof axe')) === 'undefined') await page.evaluate(axe.source);
  const { violations } = await page.evaluate(() =>
    (globalThis as unknown as { axe: typeof axe }).axe.run({
      resultTypes: ['violations'],
      preload: false,
    }),
  );
  const found = violations.map(
    ({ id, nodes }) => `${id}: ${nodes.map(({ html }) => html).join(' ')}`,
  );
  return beyond > 0 ? [`the page is ${beyond} px too wide`, ...found] : found;
}
