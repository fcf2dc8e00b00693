/** Opens the dashboard in Chromium, and checks pages for errors, accessibility and overflow. */
import { join } from 'node:path';
import axe from 'axe-core';
import { type Browser, chromium, type ConsoleMessage, type Page } from 'playwright-core';

/** Set `CHROMIUM` to use another Chromium-based browser. */
const CHROMIUM = process.env['CHROMIUM'] ?? '/usr/bin/chromium';
const QUIET = ['--disable-background-networking', '--disable-component-update', '--disable-sync'];

/** The default timeout of page actions. It is long enough for a busy machine. */
const ANSWER_MS_MAX = 120_000;

export const LOOKS = [
  { width: 1280, colorScheme: 'light' },
  { width: 1280, colorScheme: 'dark' },
  { width: 375, colorScheme: 'light' },
  { width: 375, colorScheme: 'dark' },
] as const;

export interface Look {
  readonly width: number;
  readonly colorScheme: 'light' | 'dark';
}

const HEIGHT = 860;

export function launchBrowser(): Promise<Browser> {
  return chromium.launch({ executablePath: CHROMIUM, args: QUIET });
}

export interface Visit {
  readonly page: Page;
  /** Console errors, uncaught exceptions, and requests to other hosts. */
  readonly faults: string[];
}

/** Chromium logs every response with an error status. The dashboard handles these responses. */
const EXPECTED = /status of 409.*\/output\?|status of 503.*[?&]at(?:_time)?=/;

function isFault(line: ConsoleMessage): boolean {
  return line.type() === 'error' && !EXPECTED.test(`${line.text()} ${line.location().url}`);
}

export async function visit(by: Browser, url: string, look: Look = LOOKS[0]): Promise<Visit> {
  const { width, colorScheme } = look;
  const context = await by.newContext({
    viewport: { width, height: HEIGHT },
    colorScheme,
    reducedMotion: 'reduce',
  });
  context.setDefaultTimeout(ANSWER_MS_MAX);
  const page = await context.newPage();
  const faults: string[] = [];
  page.on(
    'console',
    (line) => isFault(line) && faults.push(`${line.text()} ${line.location().url}`),
  );
  page.on('pageerror', (error) => faults.push(error.message));
  page.on('request', (request) => {
    const { host, protocol } = new URL(request.url());
    if (protocol !== 'data:' && host !== new URL(url).host) faults.push(`asked ${request.url()}`);
  });
  await page.goto(url);
  return { page, faults };
}

/** Changes the width and colour scheme of an open page, which is much faster than opening another. */
export async function changeLook(page: Page, { width, colorScheme }: Look): Promise<void> {
  await page.setViewportSize({ width, height: HEIGHT });
  await page.emulateMedia({ colorScheme });
  await page.evaluate(TWO_FRAMES);
}

/** Effects run, and charts follow a new size, after the next frame. */
const TWO_FRAMES =
  'new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))';

/** Navigates to a view, and waits until it has loaded. */
export async function show(page: Page, view: string): Promise<void> {
  await page.locator('.shell').waitFor();
  await page.evaluate(`new Promise((done) => {
    const hash = ${JSON.stringify(`#/${view}`)};
    if (location.hash === hash) return done();
    addEventListener('hashchange', () => done(), { once: true });
    location.hash = hash;
  })`);
  await settle(page);
}

/** Waits until the current view has loaded its data. */
export async function settle(page: Page): Promise<void> {
  await page.evaluate(TWO_FRAMES);
  const unfinished = page.getByText('Loading…').or(page.locator('[aria-busy=true]'));
  await unfinished.first().waitFor({ state: 'detached' });
}

/** Saves a picture of the page, if `SCREENSHOTS` names a directory. */
export async function photograph(page: Page, name: string): Promise<void> {
  const directory = process.env['SCREENSHOTS'];
  if (directory === undefined) return;
  await page.screenshot({ path: join(directory, `${name.replaceAll(/\W/g, '-')}.png`) });
}

/** Returns the page's accessibility violations and horizontal overflow. */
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
