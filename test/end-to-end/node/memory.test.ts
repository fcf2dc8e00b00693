/**
 * A node with a heap of 256 MiB and more work than fits: it refuses more, names the limit, starts again, and what empties
 * it goes through.
 */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryFolder } from '../../support/folder.ts';
import { startNode } from '../../support/processes/fixtures.ts';
import { ask, type RawResponse } from '../../support/processes/raw-http.ts';

const PATIENCE_MS = 240_000;
const HEAP = '--max-old-space-size=256';
const BODY = 'x'.repeat(10_000);
const BATCH = 95;
/** At most so much of the heap is for rows: a tenth more would be a limit that does not hold. */
const LIMIT_BYTES = 72 * 1024 * 1024;

interface Body {
  readonly index: number;
  readonly code: string;
  readonly limit_bytes: number;
  readonly claimed: readonly { readonly work_id: string; readonly token: number }[];
}

const bodyOf = ({ text }: RawResponse): Body => JSON.parse(text) as Body;

/** Adds work until it is refused. @returns how many items there are, and the refusal */
async function fill(
  url: string,
): Promise<{ readonly added: number; readonly refusal: RawResponse }> {
  for (let added = 0; ; added += BATCH) {
    const items = Array.from({ length: BATCH }, (_, n) => ({
      work_id: `job-${added + n}`,
      config: { body: BODY },
    }));
    const reply = await ask(`${url}/v1/work/batch`, { body: { items } });
    if (reply.status !== 200) return { added, refusal: reply };
  }
}

async function claimSome(url: string): Promise<Body['claimed']> {
  const body = { node_id: 'w', filter: { max: 50 } };
  return bodyOf(await ask(`${url}/v1/work/claim`, { body })).claimed;
}

test(
  'a node that has no memory for more work says so, starts again, and lets itself be emptied',
  async () => {
    const directory = join(await temporaryFolder(), 'data');
    const first = await startNode({ directory, flags: [HEAP] });
    const { added, refusal } = await fill(first.url);
    expect(refusal.status).toBe(429);
    expect(bodyOf(refusal)).toMatchObject({ code: 'backpressure', limit_bytes: LIMIT_BYTES });
    expect(added * BODY.length).toBeLessThan(LIMIT_BYTES * 1.1);
    // As where the power fails: everything is replayed.
    await first.kill();

    const second = await startNode({ directory, flags: [HEAP] });
    expect((await ask(`${second.url}/v1/work`, { body: {} })).status).toBe(429);
    const claimed = await claimSome(second.url);
    expect(claimed.length).toBeGreaterThan(0);
    for (const { work_id, token } of claimed) {
      const body = { token, result: { text: 'y'.repeat(500_000) } };
      const done = await ask(`${second.url}/v1/work/${work_id}/complete`, { body });
      expect(done.status).toBe(200);
    }
    const purge = { statuses: ['pending', 'completed'] };
    for (let n = 0; n < 5; n += 1)
      expect((await ask(`${second.url}/v1/queues/default/purge`, { body: purge })).status).toBe(
        200,
      );
    expect((await ask(`${second.url}/v1/work`, { body: {} })).status).toBe(200);
    expect(await second.stop()).toMatchObject({ code: 0 });
  },
  PATIENCE_MS,
);
