import { expect, test } from 'vitest';
import { scan } from '../../../src/api/routes/entry-lists.ts';
import type { Group } from '../../../src/protocols/group/group.ts';

test('a scan of entries in memory lets the event loop turn after each chunk', async () => {
  const order: string[] = [];
  async function* read() {
    for (const index of [1, 2]) {
      order.push(`chunk ${index}`);
      setImmediate(() => order.push('heartbeat'));
      yield [{ index }];
    }
  }
  const stored = { first: 1, last: 2 };
  await scan(
    { history: { read, stored } } as unknown as Group,
    { ...stored, limit: 9 },
    () => '{}',
  );
  expect(order).toEqual(['chunk 1', 'heartbeat', 'chunk 2', 'heartbeat']);
});
