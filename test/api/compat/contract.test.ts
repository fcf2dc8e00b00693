/** The contract with scripts of the source systems: each row of the table is asked, in order. */
import { readFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { LEGACY_ENDPOINTS } from '../../../src/api/compat/legacy-endpoints.ts';
import type { Fields, LegacyRoute } from '../../../src/api/compat/legacy-route.ts';
import { CheckedAsking } from '../../openapi/described.ts';
import type { Said } from '../ask.ts';
import { type RunningNode, startNode } from '../../support/api/running-node.ts';

let node: RunningNode;
let ask: CheckedAsking;
beforeAll(async () => {
  node = await startNode();
  ask = new CheckedAsking(node.server);
});
afterAll(() => node.stop());

/** What samples mean by a name in braces: an id that an answer above them gave. */
const REMEMBERED: Readonly<Record<string, (said: Said['body']) => unknown>> = {
  addWorkBatchAsBefore: ({ work_ids }) => ['{added last}', (work_ids as string[]).at(-1)],
  claimWorkAsBefore: ({ work }) => ['{claimed}', (work as Fields)['work_id']],
  claimWorkBatchAsBefore: ({ items }) => ['{claimed in a batch}', items[0]?.work_id],
  submitJobByName: ({ job_id }) => ['{submitted}', job_id],
};

function urlOf({ path, body }: LegacyRoute, sample: Fields): string {
  const filled = path.replaceAll(/\{(\w+)\}/g, (_all, name: string) => String(sample[name]));
  const others = Object.entries(sample).filter(([name]) => !path.includes(`{${name}}`));
  const query = others.map(([name, value]) => `${name}=${encodeURIComponent(String(value))}`);
  return body !== undefined || query.length === 0 ? filled : `${filled}?${query.join('&')}`;
}

test('each route answers its sample request with the fields of its row', async () => {
  const ids = new Map<unknown, unknown>();
  for (const route of LEGACY_ENDPOINTS) {
    const { method, operation } = route;
    const sample = Object.fromEntries(
      Object.entries(route.sample).map(([name, value]) => [name, ids.get(value) ?? value]),
    );
    const said = await ask.send(
      method,
      urlOf(route, sample),
      method === 'POST' ? sample : undefined,
    );
    expect(said.status, `${method} ${route.path}: ${said.text}`).toBe(200);
    const remember = REMEMBERED[operation];
    if (remember !== undefined) {
      const [name, id] = remember(said.body) as [unknown, unknown];
      ids.set(name, id);
    }
  }
  expect(ids.size).toBe(Object.keys(REMEMBERED).length);
});

test('the page of these routes lists each row', async () => {
  const page = await readFile(
    new URL('../../../docs/source-endpoints.md', import.meta.url),
    'utf8',
  );
  for (const { method, path } of LEGACY_ENDPOINTS) expect(page).toContain(`\`${method} ${path}\``);
});
