/** A whole node inside the test, which can be started again on its directory. */
import { pino } from 'pino';
import { onTestFinished } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { loadConfig } from '../../../src/config/config.ts';
import type { Node } from '../../../src/node/node.ts';
import { startWithRepair } from '../../../src/node/self-repair.ts';
import { QUIET_NODE } from '../../support/quiet-node.ts';

export const MAIN = { id: 'main', incarnation: 0 } as const;

export interface SigningNode {
  readonly node: Node;
  readonly url: string;
  readonly client: Client;
}

export async function startSigning(
  directory: string,
  flags: Readonly<Record<string, string>> = {},
): Promise<SigningNode> {
  const loaded = loadConfig({
    env: QUIET_NODE,
    flags: { NODE_ID: 'n1', DATA_DIR: directory, P2P_PORT: '0', ...flags },
  });
  if (loaded.kind === 'faults') throw new Error(JSON.stringify(loaded.faults));
  const node = await startWithRepair(loaded.config, pino({ level: 'silent' }));
  onTestFinished(() => node.stop());
  return { node, url: node.url, client: connect(node.url) };
}

/** Writes entries that no retry holds back from trimming, in blocks of 50. */
export async function write({ main }: Pick<Node, 'main'>, count: number): Promise<void> {
  const data = { name: 'lock', owner: 'ana', ttl_seconds: 3600, lock_delay_seconds: 0 };
  for (let left = count; left > 0; left -= 50)
    await Promise.all(
      Array.from({ length: Math.min(left, 50) }, () =>
        main.propose({ type: 'acquire_lock', data, actor: 'ana' }, 'data'),
      ),
    );
}
