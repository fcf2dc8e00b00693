/**
 * A disk that cannot keep up: the queue fills to REJECT and no further, callers are told to wait, and what
 * empties the system still goes through. Then it drains, by itself, to none.
 */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import { Ext4Image } from '../durability/ext4-image.ts';
import { lacks } from '../../support/processes/machine-permits.ts';
import { startNode } from '../../support/processes/fixtures.ts';
import { type ProposalResult, StreamProposer } from '../../support/processes/proposer.ts';
import { ask, type RawResponse } from '../../support/processes/raw-http.ts';

/** More than the queue holds, over as many sockets as their own limits need. */
const SOCKETS = 4;
const PROPOSALS_PER_SOCKET = 2_600;

interface LogUsage {
  readonly level: string;
  readonly entries: number;
  readonly capacity: { readonly entries: number };
  readonly peak_queue: number;
}

test.skipIf(lacks('loop mounts'))(
  'a full queue refuses new work and admits completions, shows its level, and drains to none',
  async () => {
    const disk = await Ext4Image.create(64);
    const { url } = await startNode({ directory: join(disk.directory, 'data') });
    const held = { work_id: 'held', token: await claimed(url, 'held') };

    // A disk that is only slow would keep up with the clients of a slow machine.
    await disk.freeze();
    // Admitted proposals time out meanwhile, and stay in the queue.
    const flooding = Array.from({ length: SOCKETS }, (_, socket) => flood(url, socket));
    const answers = (await Promise.all(flooding)).flat();
    const codes = answers.map((answer) => (answer.kind === 'refused' ? answer.code : 'written'));
    expect(new Set(codes)).toEqual(new Set(['backpressure', 'commit-unknown']));
    const full = await usageOf(url);
    expect(full.level).toBe('reject');
    const refused = await command(url, 'add_work', { work_id: 'late' });
    expect(refused.status).toBe(429);
    expect(JSON.parse(refused.text)).toMatchObject({ code: 'backpressure' });

    const queued = (more: number): Promise<true> =>
      until('it is admitted', async () => (await usageOf(url)).entries >= full.entries + more);
    const extended = command(url, 'extend_work', { items: [held] });
    await queued(1);
    const completed = command(url, 'complete_work', held);
    await queued(2);
    await disk.thaw();
    expect([(await extended).status, (await completed).status]).toEqual([200, 200]);

    const { capacity, peak_queue } = await until('an empty queue', () => drained(url));
    expect(peak_queue).toBeLessThanOrEqual(capacity.entries);
    const admitted = codes.filter((code) => code === 'commit-unknown').length;
    expect((await connect(url).work.stats()).by_status).toMatchObject({
      pending: admitted,
      completed: 1,
    });
    expect((await command(url, 'add_work', { work_id: 'again' })).status).toBe(200);
  },
);

async function flood(url: string, socket: number): Promise<readonly ProposalResult[]> {
  const proposer = await StreamProposer.connect(url);
  const answers = Array.from({ length: PROPOSALS_PER_SOCKET }, (_, item) => {
    const work_id = `flood-${socket}-${item}`;
    return proposer.propose({ key: work_id, via: 'stream', type: 'add_work', data: { work_id } });
  });
  return Promise.all(answers).finally(() => proposer.close());
}

function command(url: string, type: string, data: object): Promise<RawResponse> {
  return ask(`${url}/v1/commands?timeout=60`, { body: { type, data } });
}

async function claimed(url: string, work_id: string): Promise<unknown> {
  await command(url, 'add_work', { work_id });
  const answer = await command(url, 'claim_work', {
    work_id,
    node_id: 'worker',
    lease_seconds: 3_600,
  });
  return (JSON.parse(answer.text) as { readonly token?: number }).token;
}

async function drained(url: string): Promise<LogUsage | undefined> {
  const usage = await usageOf(url);
  return usage.level === 'none' && usage.entries === 0 ? usage : undefined;
}

async function usageOf(url: string): Promise<LogUsage> {
  return (await connect(url).cluster.status()).log;
}
