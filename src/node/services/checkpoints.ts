/** Connects the checkpoints of a node to its key, its clock and its peers. */
import { randomBytes } from 'node:crypto';
import { readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Logger } from 'pino';
import { realClock, yieldTurn } from '../../base/real-clock.ts';
import {
  derivePrivateKey,
  parsePrivateKey,
  type PrivateKey,
  SEED_BYTES,
} from '../../log/proofs/note.ts';
import { ignoreNotFound, makeDirectory, syncDirectory } from '../../log/store/directory.ts';
import { checkpointDirectory } from '../../log/store/tree-files.ts';
import { Checkpoints, type CheckpointsOptions } from '../../protocols/checkpoints/checkpoints.ts';

interface KeyConfig {
  readonly dataDir: string;
  readonly nodeId: string;
  readonly checkpointKey: PrivateKey | undefined;
}

export interface CheckpointServiceOptions extends Pick<
  CheckpointsOptions,
  'log' | 'main' | 'groups' | 'rpc'
> {
  readonly config: KeyConfig;
  readonly logger: Logger;
}

export function createCheckpoints({
  config,
  logger,
  ...parts
}: CheckpointServiceOptions): Checkpoints {
  let loading: Promise<PrivateKey> | undefined;
  const key = (): Promise<PrivateKey> =>
    (loading ??= loadKey(config).catch((error: unknown) => {
      loading = undefined;
      throw error;
    }));
  return new Checkpoints({
    ...parts,
    dataDir: config.dataDir,
    clock: realClock,
    yieldTurn,
    key,
    onError: (err) => logger.error({ err }, 'checkpoint_failed'),
  });
}

/** Returns CHECKPOINT_KEY, or else the key in the data directory, which is generated at its first use. */
async function loadKey({ dataDir, nodeId, checkpointKey }: KeyConfig): Promise<PrivateKey> {
  if (checkpointKey !== undefined) return checkpointKey;
  const directory = checkpointDirectory(dataDir);
  const path = join(directory, 'key');
  const text = await readFile(path, 'utf8').catch(ignoreNotFound);
  if (text === undefined) return generateKey(directory, path, nodeId);
  const key = parsePrivateKey(text.trim());
  if (key === undefined)
    throw new Error(`${path} is damaged; delete it, and the node makes a new key`);
  return key;
}

async function generateKey(directory: string, path: string, nodeId: string): Promise<PrivateKey> {
  const key = derivePrivateKey(`quorate/${encodeURIComponent(nodeId)}`, randomBytes(SEED_BYTES));
  await makeDirectory(directory);
  await writeFile(`${path}.new`, `${key.text}\n`, { mode: 0o600, flush: true });
  await rename(`${path}.new`, path);
  await syncDirectory(directory);
  return key;
}
