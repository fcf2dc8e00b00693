/** Connects to a real etcd as a node does. The store is closed when the test ends. */
import { onTestFinished } from 'vitest';
import { loadConfig } from '../../../src/config/config.ts';
import { connectEtcd } from '../../../src/node/etcd/connect.ts';
import type { EtcdStore } from '../../../src/protocols/etcd/etcd-store.ts';

/** Settings of a node, without the prefix `QUORATE_`. */
export type Settings = Readonly<Record<string, string>>;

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
