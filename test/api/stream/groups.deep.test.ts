/** Subscriptions to groups on real nodes: their ends, and all job groups at once. */
import { expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { type Client, connect } from '../../../src/client/client.ts';
import { Listening } from '../../support/api/listening.ts';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { startCluster, startNode } from '../../support/processes/fixtures.ts';

type Position = Record<string, unknown>;

interface Frame {
  readonly kind: string;
  readonly items?: readonly { group: string; incarnation: number; index: number; data: Position }[];
  readonly position?: Position;
  readonly [member: string]: unknown;
}

/** A client of `group=job/*` with all the logic that one needs. */
class JobsFollower {
  readonly position: Position = {};
  readonly locks: string[] = [];
  frames: Frame[] = [];
  #socket: WebSocket | undefined;

  async connect(url: string, query: string, last = 'groups_caught_up'): Promise<Frame> {
    this.disconnect();
    const socket = new WebSocket(`${url.replace('http', 'ws')}/v1/stream?group=job/*&${query}`);
    this.#socket = socket;
    this.frames = [];
    socket.on('message', (data: Buffer) => this.#take(JSON.parse(String(data))));
    socket.on('error', () => undefined);
    if (query.includes('after=position'))
      socket.on('open', () =>
        socket.send(JSON.stringify({ kind: 'resume', position: this.position })),
      );
    return until(last, () => this.of(last)[0]);
  }

  disconnect(): void {
    this.#socket?.removeAllListeners('message').terminate();
  }

  of(kind: string): readonly Frame[] {
    return this.frames.filter((frame) => frame.kind === kind);
  }

  #take(frame: Frame): void {
    const { items = [], position = {} } = frame;
    this.frames.push(frame);
    this.locks.push(...items.map(({ group, data }) => `${group} ${String(data['name'])}`));
    Object.assign(this.position, position);
    for (const key of Object.keys(position).filter((name) => position[name] === null))
      delete this.position[key];
  }
}

const FILTER = 'fact=lock_acquired';

async function lock(client: Client, group: string, name: string): Promise<string> {
  await client.propose('acquire_lock', { name, owner: 'ann', ttl_seconds: 3600 }, { group });
  return `${group} ${name}`;
}

async function create(client: Client, id: string): Promise<number> {
  return (await client.groups.create({ id, kind: id.startsWith('job') ? 'job' : 'gate' }))
    .incarnation;
}

async function untilKept(client: Client, group: string): Promise<void> {
  await until('the sealed log is kept', async () => {
    for await (const { id } of client.groups.sealed()) if (id === group) return true;
    return false;
  });
}

async function refusalOf(url: string, query: string): Promise<unknown> {
  return (await fetch(`${url}/v1/stream?${query}`)).json();
}

test('a subscription ends after its last entry, with the reason why its group ended', async () => {
  const { url } = await startNode({ directory: await temporaryFolder() });
  const client = connect(url);
  const follow = async (group: string, after = 0) => {
    const listening = await Listening.connect(url, `after=${after}&group=${group}`);
    await until('it has begun', () => listening.heard.length > 0);
    return listening;
  };
  const endOf = async (listening: Listening) => {
    expect([(await listening.ends()).code, listening.broken]).toEqual([4404, 0]);
    return listening.heard.at(-1)?.['problem'];
  };
  const incarnation = await create(client, 'job/1');
  const live = await follow('job/1');
  const { index } = await client.groups.seal('job/1');
  const sealed = { code: 'sealed', group: 'job/1', incarnation, sealed_index: index };
  expect([await endOf(live), live.indices.at(-1)]).toMatchObject([sealed, index]);
  await untilKept(client, 'job/1');
  const late = await follow('job/1');
  expect([await endOf(late), late.indices]).toMatchObject([sealed, live.indices]);
  expect(await endOf(await follow('job/1', index + 1))).toMatchObject(sealed);
  await expect(client.subscribe({ group: 'job/1' }).next()).rejects.toMatchObject({
    code: 'sealed',
  });
  await client.propose('delete_sealed_log', { id: 'job/1', incarnation });
  for (const name of ['job/1', `job/1@${incarnation}`])
    expect(await refusalOf(url, `group=${name}`)).toMatchObject({ status: 404, reason: 'deleted' });

  await create(client, 'job/2');
  await lock(client, 'job/2', 'first');
  const doomed = await follow('job/2');
  const last = await client.propose('acquire_lock', { name: 'l', owner: 'o' }, { group: 'job/2' });
  await client.groups.destroy('job/2');
  const destroyed = { code: 'not-found', group: 'job/2', reason: 'destroyed' };
  expect([await endOf(doomed), doomed.indices.at(-1)]).toMatchObject([destroyed, last.index]);
  expect(await refusalOf(url, 'group=job/2')).toMatchObject(destroyed);
  expect(await refusalOf(url, 'group=job/3')).toMatchObject({ code: 'unknown-group' });
  for (const query of ['group=job/*&after=5', 'group=job/*&after=none', 'after=position'])
    expect(await refusalOf(url, query)).toMatchObject({ errors: [{ pointer: '/query/after' }] });
});

test('job/* has each entry of each job group once, across nodes, rests and ends', async () => {
  const ids = ['a', 'b', 'c'];
  const cluster = await startCluster(ids, { settings: { GROUP_REST: '1s' } });
  const [a, b, c] = ids.map((id) => cluster.node(id).url) as [string, string, string];
  const client = connect([a, b, c], { timeoutMs: 120_000 });
  await until(
    'sealed logs are kept',
    async () => (await client.cluster.upgrade()).rules_version >= 2,
  );
  const follower = new JobsFollower();
  const written: string[] = [];
  const arrived = async () => {
    await until('all entries have come', () => follower.locks.length >= written.length);
    expect(follower.locks.toSorted()).toEqual(written.toSorted());
  };
  for (const group of ['job/old', 'job/doomed', 'gate/g']) await create(client, group);
  const early = await lock(client, 'job/old', 'early');
  await fetch(`${a}/v1/locks?group=job/old&consistency=linearizable`);
  await follower.connect(a, FILTER);
  await lock(client, 'gate/g', 'other');
  await create(client, 'job/new');
  for (const group of ['job/old', 'job/new']) written.push(await lock(client, group, 'one'));
  await arrived();

  // The subscription keeps no group loaded, and notices when one wakes.
  const atA = connect(a);
  await until('the groups rest', async () =>
    (await atA.groups.list()).every(({ group, state }) => group === 'main' || state === 'resting'),
  );
  written.push(await lock(client, 'job/old', 'two'));
  await arrived();

  follower.disconnect();
  await create(client, 'job/brief');
  for (const group of ['job/brief', 'job/old']) written.push(await lock(client, group, 'away'));
  await client.groups.seal('job/brief');
  await client.groups.destroy('job/doomed');
  await untilKept(client, 'job/brief');
  await follower.connect(b, `${FILTER}&after=position`);
  await client.groups.seal('job/new');
  await until('three groups have ended', () => follower.of('group_ended').length === 3);
  await arrived();
  const ends = follower.of('group_ended').map(({ group, reason }) => [group, reason].join(' '));
  expect(ends.toSorted()).toEqual(['job/brief sealed', 'job/doomed destroyed', 'job/new sealed']);
  expect(Object.keys(follower.position)).toHaveLength(['history', 'newest', 'job/old'].length);

  // A name that is used again is another group.
  await create(client, 'job/new');
  written.push(await lock(client, 'job/new', 'again'));
  await follower.connect(c, `${FILTER}&after=position`);
  await arrived();
  const all = new JobsFollower();
  await all.connect(c, `${FILTER}&since=1h`);
  // A follower that has just loaded a group learns from its leader what is committed.
  await expect.poll(() => all.locks.toSorted()).toEqual([early, ...written].toSorted());
  all.position['history'] = 'another';
  expect(await all.connect(c, 'after=position', 'error')).toMatchObject({
    problem: { code: 'diverged' },
  });

  await client.groups.create({ id: 'job/elsewhere', kind: 'job', voters: ['a'] });
  const partial = { code: 'unknown-group', group: 'job/elsewhere', voters: ['a'] };
  expect(await until('it ends', () => follower.of('error')[0])).toMatchObject({ problem: partial });
  expect(await refusalOf(c, 'group=job/*')).toMatchObject(partial);
});
