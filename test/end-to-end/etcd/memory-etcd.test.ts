/** The etcd in memory, on which the engine is simulated, gives the same results as a real one. */
import { setTimeout as pause } from 'node:timers/promises';
import { expect, test } from 'vitest';
import {
  type Condition,
  type EtcdError,
  type EtcdStore,
  type KeyChange,
  type Operation,
  type Transaction,
  withPrefix,
} from '../../../src/protocols/etcd/etcd-store.ts';
import { until } from '../../support/condition.ts';
import { connectLeniently, connectWith } from '../../support/etcd/connect.ts';
import { RealEtcd } from '../../support/etcd/real-etcd.ts';
import { MemoryEtcd } from '../../support/memory-etcd.ts';
import { between, type Random, seeded } from '../../support/random.ts';

const MIB = 1024 * 1024;
const ALL = withPrefix('/quorate/');
const KEYS = ['a', 'a/1', 'a/2', 'a0', 'b', 'é', '\uFFFD', '😀'].map((key) => ALL.key + key);
const VALUES = [[], [0], [1], [255, 0]].map((bytes) => Buffer.from(bytes));
const [KEY, VALUE] = [KEYS[0]!, VALUES[2]!];

function write(...success: readonly Operation[]): Transaction {
  return { conditions: [], success, failure: [] };
}

function put(key: string, value = VALUE): Operation & { kind: 'put' } {
  return { kind: 'put', key, value };
}

/** Returns the result of a call, or the kind of its error. */
function outcomeOf(call: Promise<unknown>): Promise<unknown> {
  return call.catch(({ kind }: EtcdError) => kind);
}

/** Returns the list to which the changes are added, once the watch is established. */
function watchAll(store: EtcdStore): Promise<readonly KeyChange[]> {
  const seen: KeyChange[] = [];
  return new Promise((resolve, ended) => {
    store.watch(ALL, {
      started: () => resolve(seen),
      changed: (each) => seen.push(...each),
      ended,
    });
  });
}

/** etcd refuses a branch that writes a key twice, so each branch has one write. */
function randomTransaction(random: Random): Transaction {
  const pick = <Item>(items: readonly Item[]): Item => items[between(random, 0, items.length - 1)]!;
  const range = () => ({ key: pick(KEYS), ...pick([{}, { end: pick(KEYS) }, { end: ALL.end }]) });
  const get = (): Operation => ({ kind: 'get', ...range(), ...pick([{}, { limit: 2 }]) });
  const change = (): Operation =>
    random() < 0.8 ? put(pick(KEYS), pick(VALUES)) : { kind: 'delete', ...range() };
  const condition = (): Condition =>
    pick([
      { kind: 'absent', key: pick(KEYS) },
      { kind: 'value', key: pick(KEYS), value: pick(VALUES) },
    ]);
  return {
    conditions: Array.from({ length: between(random, 0, 2) }, condition),
    success: [get(), change(), get()],
    failure: pick([[], [get()], [change(), get()]]),
  };
}

async function transactAtRandom(store: EtcdStore): Promise<unknown> {
  const random = seeded(1);
  const changes = await watchAll(store);
  const results = [];
  for (let step = 0; step < 300; step++) results.push(await store.txn(randomTransaction(random)));
  await store.txn(write(put(`${ALL.key}last`)));
  await until('the watch has all changes', () => changes.at(-1)?.key === `${ALL.key}last`);
  expect(new Set(results.map(({ succeeded }) => succeeded)).size).toBe(2);
  return { results, changes, kept: await store.range(ALL) };
}

async function useLeases(store: EtcdStore): Promise<unknown> {
  const changes = await watchAll(store);
  const revoked = await store.grantLease(600);
  const expiring = await until('a key has the short lease before it ends', async () => {
    const lease = await store.grantLease(2);
    const puts = [
      { ...put(KEY), lease: revoked.id },
      { ...put(KEYS[1]!), lease: lease.id },
    ];
    return (await outcomeOf(store.txn(write(...puts)))) !== 'no_lease' && lease;
  });
  const calls = [
    () => store.keepAlive(revoked.id),
    () => store.revokeLease(revoked.id),
    () => store.revokeLease(revoked.id),
    () => store.keepAlive(revoked.id),
    () => store.txn(write(put(KEYS[4]!), { ...put(KEY), lease: revoked.id })),
  ];
  const outcomes = [];
  for (const call of calls) outcomes.push(await outcomeOf(call()));
  while ((await store.range({ key: KEYS[1]! })).length > 0) await pause(100);
  await until('the watch has both deletions', () => changes.length >= 4);
  const ended = changes.slice(2).toSorted((one, other) => one.key.length - other.key.length);
  return [outcomes, ended, expiring.ttlSeconds, await store.keepAlive(expiring.id)];
}

async function reachLimits(store: EtcdStore): Promise<unknown> {
  const puts = (length: number) => Array.from({ length }, (_, at) => put(`${ALL.key}many/${at}`));
  const large = (at: number, mib: number) => put(`${ALL.key}large/${at}`, Buffer.alloc(mib * MIB));
  const transactions = [
    write(...puts(128)),
    write(...puts(129)),
    ...[1.25, 1.25, 1.25, 1.25, 1.75, 3].map((mib, at) => write(large(at, mib))),
  ];
  const outcomes = [];
  for (const each of transactions) outcomes.push(await outcomeOf(store.txn(each)));
  const read = await store.range(withPrefix(`${ALL.key}large/`));
  return [outcomes, read.map(({ value }) => value.length)];
}

/** Deletions are not compared: a full etcd 3.4.23 takes them, and 3.4.16 does not. */
async function runOutOfSpace(store: EtcdStore): Promise<unknown> {
  const { id } = await store.grantLease(600);
  const fill = () => outcomeOf(store.txn(write(put(KEY, Buffer.alloc(MIB)))));
  await until('the quota is used up', async () => (await fill()) === 'no_space');
  const alarms = () => store.status().then(({ errors }) => errors.join());
  await expect.poll(alarms).toContain('NOSPACE');
  const calls = [
    () => store.txn(write(put(KEY))),
    () => store.txn({ conditions: [], success: [], failure: [put(KEY)] }),
    () => store.grantLease(60),
    () => store.keepAlive(id),
    () => store.range(withPrefix(`${ALL.key}many/`)),
    () => store.revokeLease(id),
  ];
  const outcomes = [];
  for (const call of calls) outcomes.push(await outcomeOf(call()));
  return outcomes;
}

async function callAfterClose(store: EtcdStore): Promise<unknown> {
  store.close();
  return outcomeOf(store.range(ALL));
}

test('transactions, watches, leases, limits and a full quota give the same results', async () => {
  const quotaBytes = 24 * MIB;
  const etcd = await RealEtcd.start({ flags: [`--quota-backend-bytes=${quotaBytes}`] });
  const real = connectLeniently(etcd.endpoints);
  const memory = Object.assign(new MemoryEtcd(), { quotaBytes }).connect();
  for (const script of [transactAtRandom, useLeases, reachLimits, runOutOfSpace, callAfterClose]) {
    const [expected, simulated] = await Promise.all([script(real), script(memory)]);
    expect(simulated, script.name).toEqual(expected);
  }
  // A node can start on the full etcd.
  await connectWith({ ETCD_ENDPOINTS: etcd.endpoints });
});
