/** The reference pages list what the code has. */
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SETTING_NAMES } from '../../src/config/settings.ts';
import { ALL_FACTS } from '../../src/projections/registry.ts';
import { STATUSES } from '../../src/projections/work-queue/items/work-table.ts';
import { factsPage } from '../../tools/facts-page/facts-page.ts';
import { settingsPage } from '../../tools/settings-page.ts';
import { PROJECT } from '../docs/blocks.ts';

function read(page: string): string {
  return readFileSync(join(PROJECT, 'docs', page), 'utf8');
}

/** Returns the names that fill the first cell of a table row. */
function rowNames(text: string): readonly string[] {
  return [...text.matchAll(/^\| `(\w+)` \|/gm)].map(([, name = '']) => name);
}

test('settings.md is current; `npx tsx tools/make-settings-page.ts` regenerates it', () => {
  expect(read('settings.md')).toBe(settingsPage());
});

test('the page of settings has each setting once', () => {
  const names = rowNames(settingsPage()).filter((name) => !name.startsWith('RINGRIFT_'));
  expect(names.toSorted()).toEqual(SETTING_NAMES.toSorted());
});

test('the page of settings does not depend on the machine that generates it', () => {
  expect(settingsPage()).not.toContain(`| \`NODE_ID\` | \`${hostname()}\` |`);
});

test('facts.md is current; `npx tsx tools/make-facts-page.ts` regenerates it', () => {
  expect(read('facts.md')).toBe(factsPage());
});

test('facts.md has one example of each fact', () => {
  const examples = [...read('facts.md').matchAll(/^```json\n(.+)$/gm)];
  const types = examples.map(([, json = '']) => (JSON.parse(json) as { type: string }).type);
  expect(types.toSorted()).toEqual([...ALL_FACTS.keys()].toSorted());
});

test('items.md describes each status', () => {
  const [, section = ''] = /^## Statuses$([^]*?)^## /m.exec(read('items.md')) ?? [];
  expect(rowNames(section).toSorted()).toEqual(STATUSES.toSorted());
});
