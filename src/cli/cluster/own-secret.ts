/**
 * The secret of a local cluster. Where clients need tokens, nodes have to prove themselves to each other as well. If no
 * settings say how, they share a secret, which is kept beside their directories: nodes that are started again need it.
 */
import { randomBytes } from 'node:crypto';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { envValue } from '../../config/env-value.ts';

const NAME = 'QUORATE_CLUSTER_SECRET';
/** Any of them is proof enough. */
const PROOFS = [
  NAME,
  'QUORATE_CLUSTER_TLS_KEY',
  'RINGRIFT_CLUSTER_SECRET',
  'RINGRIFT_CLUSTER_AUTH_TOKEN',
];

export interface OwnSecret {
  readonly file: string;
  readonly env: Readonly<Record<string, string>>;
}

/** @returns undefined where none is needed, or the settings have one */
export async function ownSecret(
  directory: string,
  env: NodeJS.ProcessEnv,
): Promise<OwnSecret | undefined> {
  const isSaid = (name: string): boolean => envValue(env[name]) !== '';
  if (!isSaid('QUORATE_AUTH_TOKENS_FILE') || PROOFS.some(isSaid)) return undefined;
  const file = join(directory, 'secret');
  await mkdir(directory, { recursive: true });
  // Another start may have drawn it already.
  await writeFile(file, randomBytes(32).toString('hex'), { flag: 'wx', mode: 0o600 }).catch(
    unlessThere,
  );
  return { file, env: { [NAME]: await readFile(file, 'utf8') } };
}

function unlessThere(error: NodeJS.ErrnoException): void {
  if (error.code !== 'EEXIST') throw error;
}
