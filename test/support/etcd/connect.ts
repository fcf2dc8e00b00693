/** Connects to a real etcd as a node does. The store is closed when the test ends. */
import { onTestFinished } from 'vitest';
import { realClock } from '../../../src/base/real-clock.ts';
import type { Clock } from '../../../src/base/time.ts';
import { loadConfig } from '../../../src/config/config.ts';
import { connectEtcd } from '../../../src/node/etcd/connect.ts';
import { GrpcStore } from '../../../src/node/etcd/grpc-store.ts';
import { Member } from '../../../src/node/etcd/member.ts';
import type { EtcdStore } from '../../../src/protocols/etcd/etcd-store.ts';

/** Settings of a node, without the prefix `QUORATE_`. */
export type Settings = Readonly<Record<string, string>>;

const GRACE_MS = 60_000;
/** Moves each deadline of the client back, so that no call fails because the machine is busy. */
const LENIENT_CLOCK: Clock = {
  ...realClock,
  now: () => realClock.now() + GRACE_MS,
  after: (delay, task) => realClock.after(delay + GRACE_MS, task),
};

/** Returns a store for tests whose calls cannot be repeated, and are not about deadlines. */
export function connectLeniently(endpoint: string): EtcdStore {
  const member = new Member(endpoint, { tls: undefined, login: undefined, clock: LENIENT_CLOCK });
  const store = new GrpcStore([member], LENIENT_CLOCK);
  onTestFinished(() => store.close());
  return store;
}

export async function connectWith(settings: Settings, patience?: number): Promise<EtcdStore> {
  const loaded = loadConfig({ env: {}, flags: { CONSENSUS_MODE: 'etcd', ...settings } });
  if (loaded.kind === 'faults') throw new Error(JSON.stringify(loaded.faults));
  const store = await connectEtcd(loaded.config.etcd!, { warn: () => undefined }, patience);
  onTestFinished(() => store.close());
  return store;
}

export function flagsOf(settings: Settings): readonly string[] {
  return Object.entries(settings).map(
    ([name, value]) => `--${name.toLowerCase().replaceAll('_', '-')}=${value}`,
  );
}
