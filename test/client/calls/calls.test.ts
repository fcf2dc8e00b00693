import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { array, assert, asyncProperty, constantFrom } from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { handleClientError } from '../../../src/api/server/fallbacks.ts';
import { connect } from '../../../src/client/client.ts';
import { realClock } from '../../../src/base/real-clock.ts';
import { failing, type Fate, hurried, serveNode } from '../served.ts';

/** A server that answers as it is told, for what no healthy node says. */
async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).on('upgrade', (_request, socket) => socket.destroy());
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  onTestFinished(() => server.closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** An address at which nothing listens. */
async function deadAddress(): Promise<string> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => server.close(resolve));
  return `http://127.0.0.1:${port}`;
}

/** Each attempt counts as ten seconds. So the time is up between two attempts, however slow the machine is. */
function timedByAttempts(fates: readonly Fate[]): { fetch: typeof fetch; clock: typeof hurried } {
  const network = failing(fates);
  return { fetch: network.fetch, clock: { ...hurried, monotonic: () => network.sent * 10_000 } };
}

describe('typed commands and reads', () => {
  it('takes an item of work from its start to its end', async () => {
    const quorate = connect((await serveNode()).url);
    const { work_id } = await quorate.work.add({ requires: { min_gpus: 1 }, config: { lr: 0.1 } });
    const filter = { gpu: { model: 'H100', count: 8 } };
    const [claimed] = await quorate.work.claim({ node_id: 'gpu-7', filter });
    expect(claimed).toMatchObject({ work_id, config: { lr: 0.1 }, claimed_by: 'gpu-7' });
    const held = { work_id, token: claimed!.token };
    await quorate.work.start(held);
    await quorate.work.extend({ ...held, lease_seconds: 90 });
    await quorate.work.complete({ ...held, result: { loss: 0.12 } });
    expect(await quorate.work.get(work_id)).toMatchObject({
      status: 'completed',
      result: { loss: 0.12 },
    });
  });

  it('holds a lock, and names its holder to others', async () => {
    const quorate = connect((await serveNode()).url);
    const held = await quorate.locks.acquire('gate-1', { owner: 'ann', ttl_seconds: 30 });
    await expect(quorate.locks.acquire('gate-1', { owner: 'bob' })).rejects.toMatchObject({
      code: 'already-claimed',
      problem: { holder: 'ann' },
    });
    await quorate.locks.renew('gate-1', held);
    await quorate.locks.release('gate-1', held);
    expect(await quorate.locks.get('gate-1')).toBeUndefined();
  });

  it('assigns a job, and reads the entry that did it', async () => {
    const quorate = connect((await serveNode()).url);
    const { index, token } = await quorate.assignments.assign({ job_id: 'j1', node_id: 'n7' });
    await quorate.assignments.start({ job_id: 'j1', token: token! });
    expect(await quorate.assignments.get('j1')).toMatchObject({ node_id: 'n7', status: 'running' });
    expect(await quorate.log.get(index)).toMatchObject({ type: 'assign_job', subject: 'j1' });
  });

  it('walks through a list of several pages', async () => {
    const quorate = connect((await serveNode()).url);
    const work_ids = Array.from({ length: 7 }, (_, place) => `w${place}`);
    await quorate.work.addAll(work_ids.map((work_id) => ({ work_id })));
    const found: string[] = [];
    for await (const { work_id } of quorate.work.each({ status: 'pending' }, { limit: 3 }))
      found.push(work_id);
    expect(found).toEqual(work_ids);
  });

  it('gives undefined for what is not there', async () => {
    const quorate = connect((await serveNode()).url);
    expect(await quorate.work.get('nothing')).toBeUndefined();
    expect(await quorate.queues.get('nothing')).toBeUndefined();
  });

  it('names every fault of a request', async () => {
    const quorate = connect((await serveNode()).url);
    const failed = quorate.work.add({ work_id: 'w1', priority: 1000, max_attempts: 0 });
    await expect(failed).rejects.toMatchObject({
      code: 'validation-failed',
      faults: [{ pointer: '/priority' }, { pointer: '/max_attempts' }],
    });
  });
});

describe('failover and repetition', () => {
  it('goes on at the next address, and stays there', async () => {
    const { url } = await serveNode();
    const network = failing([]);
    const quorate = connect([await deadAddress(), url], { environment: network });
    await quorate.work.add({ work_id: 'w1' });
    await quorate.work.add({ work_id: 'w2' });
    expect(network.sent).toBe(3);
  });

  it('repeats a request that a stalled link delivered too late for the node', async () => {
    const { url } = await serveNode();
    const timeout = Object.assign(new Error('timeout'), { code: 'ERR_HTTP_REQUEST_TIMEOUT' });
    const stalled = await serve(({ socket }) => handleClientError(timeout, socket));
    const quorate = connect([stalled, url]);
    expect(await quorate.work.add({ work_id: 'w1' })).toMatchObject({ work_id: 'w1' });
  });

  it('applies every command once, whatever is lost on the way', async () => {
    const { url, group } = await serveNode();
    const fates = array(constantFrom<Fate>('answered', 'lost', 'answer lost'), {
      maxLength: 12,
    });
    let works = 0;
    const oneMore = async (lost: readonly Fate[]): Promise<void> => {
      const environment = { ...failing(lost), clock: hurried };
      const quorate = connect(url, { environment });
      const { work_id } = await quorate.work.add({});
      works += 1;
      const [claimed] = await quorate.work.claim({ node_id: 'n7' });
      expect(claimed).toMatchObject({ work_id, attempts: 1 });
      await quorate.work.complete({ work_id, token: claimed!.token });
      expect((await quorate.work.stats()).by_status).toMatchObject({ completed: works });
    };
    await assert(asyncProperty(fates, oneMore), { seed: 7, numRuns: 40 });
    expect(group.machine.position.index).toBeGreaterThanOrEqual(works * 3);
  });

  it('says commit-unknown when the time is up and the command may be applied', async () => {
    const { url } = await serveNode();
    const environment = timedByAttempts(Array<Fate>(1000).fill('answer lost'));
    const failed = connect(url, { environment }).work.add({ work_id: 'w1' });
    await expect(failed).rejects.toMatchObject({ code: 'commit-unknown' });
    expect(await connect(url).work.get('w1')).toBeDefined();
  });

  it('says unreachable when nothing can have been applied', async () => {
    const quorate = connect(await deadAddress(), { environment: timedByAttempts([]) });
    await expect(quorate.work.add({})).rejects.toMatchObject({ code: 'unreachable' });
  });

  it('waits as long as a crowded node asks, but not for ever', async () => {
    const asked = [3, 86_400];
    const url = await serve((_, response) => {
      const retry_after_seconds = asked.shift();
      if (retry_after_seconds === undefined) return response.end('{"total":0}');
      const problem = { code: 'rate-limited', detail: 'slowly', status: 429, retry_after_seconds };
      return response.writeHead(429).end(JSON.stringify(problem));
    });
    const waits: number[] = [];
    const after: typeof hurried.after = (delay, task) => {
      // The limits of the call and of its attempts are no waits.
      if (delay !== 7_000 && delay !== 500_000) waits.push(delay);
      return realClock.after(waits.at(-1) === delay ? 0 : delay, task);
    };
    const environment = { clock: { ...realClock, after }, fetch };
    const { total } = await connect(url, { environment, timeoutMs: 500_000 }).work.stats();
    expect([total, waits]).toEqual([0, [3_000, 60_000]]);
  });

  it('gives up when its signal is aborted, with the reason of it', async () => {
    const url = await serve(() => undefined);
    const controller = new AbortController();
    const waiting = connect(url).work.get('w1', { signal: controller.signal });
    controller.abort(new Error('no longer wanted'));
    await expect(waiting).rejects.toThrow('no longer wanted');
  });
});

describe('without repetition', () => {
  /** A node without a leader, and how often it was asked. */
  async function leaderless(): Promise<{ url: string; asked: number }> {
    const node = { url: '', asked: 0 };
    node.url = await serve((_, response) => {
      node.asked += 1;
      response.writeHead(503).end('{"code":"no-leader","detail":"nobody leads","status":503}');
    });
    return node;
  }

  it('gives the first answer, whatever it is', async () => {
    const [first, second] = [await leaderless(), await leaderless()];
    const quorate = connect([await deadAddress(), first.url, second.url]);
    const failed = quorate.work.add({}, { retry: false });
    await expect(failed).rejects.toMatchObject({ code: 'no-leader' });
    expect([first.asked, second.asked]).toEqual([1, 0]);
  });

  it('asks each address once, and none after one that may have applied the command', async () => {
    const { url } = await serveNode();
    const lost = failing(['lost', 'lost', 'answered']);
    const quorate = connect([url, `${url}/`], { environment: lost });
    const failed = quorate.cluster.status();
    await expect(failed).rejects.toMatchObject({ code: 'unreachable' });
    expect(lost.sent).toBe(2);

    const halfLost = failing(['answer lost']);
    const other = connect([url, `${url}/`], { environment: halfLost });
    const unsure = other.cluster.snapshot();
    await expect(unsure).rejects.toMatchObject({ code: 'commit-unknown' });
    expect(halfLost.sent).toBe(1);
  });

  it('reads what a node says of itself, and changes its cluster', async () => {
    const quorate = connect((await serveNode()).url);
    expect(await quorate.cluster.status()).toMatchObject({ node_id: 'n1', rules_version: 1 });
    expect(await quorate.cluster.raft()).toMatchObject({ leader_id: 'n1', voters: [{ id: 'n1' }] });
    expect(await quorate.cluster.raftOf('main')).toMatchObject({ group: 'main', incarnation: 0 });
    expect(await quorate.cluster.snapshot()).toMatchObject({ index: 1 });
    expect(await quorate.cluster.transfer('n1')).toMatchObject({ leader_id: 'n1' });
    await expect(quorate.cluster.setVoters({ voters: ['n1', 'n2'] })).rejects.toMatchObject({
      code: 'conflict',
    });
    expect(await quorate.cluster.finishUpgrade()).toEqual(await quorate.cluster.upgrade());
  });
});

describe('what it sends and believes', () => {
  it('sends its token, and a key of its own with each command', async () => {
    const seen: (string | undefined)[] = [];
    const url = await serve(({ headers }, response) => {
      seen.push(headers.authorization, headers['idempotency-key'] as string | undefined);
      response.setHeader('content-type', 'application/json').end('{"index":1}');
    });
    const quorate = connect(url, { token: 'secret' });
    await quorate.work.cancel('w1');
    await quorate.work.cancel('w1');
    const [first, firstKey, second, secondKey] = seen;
    expect([first, second]).toEqual(['Bearer secret', 'Bearer secret']);
    expect(firstKey).toMatch(/./);
    expect(secondKey).not.toBe(firstKey);
  });

  it('says what is wrong with something else than a node', async () => {
    const url = await serve((_, response) => response.writeHead(404).end('<h1>Nothing here</h1>'));
    const asked = connect(url).work.get('w1');
    await expect(asked).rejects.toMatchObject({ code: 'not-understood', status: 404 });
    const page = await serve((_, response) => response.end('<h1>Welcome</h1>'));
    const read = connect(page).work.stats();
    await expect(read).rejects.toMatchObject({ code: 'not-understood', status: 200 });
  });

  it('refuses what is no address', () => {
    expect(() => connect('localhost:8770')).toThrow('write it like http://127.0.0.1:8770');
    expect(() => connect([])).toThrow('1 to 100 addresses');
  });
});
