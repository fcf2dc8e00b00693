/**
 * Generates the secret of a local cluster. If clients need tokens, nodes must also authenticate to each other. Unless
 * the settings provide credentials, the nodes share a generated secret. It is stored next to their directories, because
 * restarted nodes need it.
 */
import { randomBytes } from 'node:crypto';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { envValue } from '../../config/env-value.ts';

const NAME = 'QUORATE_CLUSTER_SECRET';
/** Variables that provide node credentials. Any one of them is sufficient. */
const CREDENTIAL_VARIABLES = [
  NAME,
  'QUORATE_CLUSTER_TLS_KEY',
  'RINGRIFT_CLUSTER_SECRET',
  'RINGRIFT_CLUSTER_AUTH_TOKEN',
];

export interface LocalSecret {
  readonly file: string;
  readonly env: Readonly<Record<string, string>>;
}

/** Loads or generates the secret. Returns undefined if no secret is needed, or if the settings provide credentials. */
export async function ensureLocalSecret(
  directory: string,
  env: NodeJS.ProcessEnv,
): Promise<LocalSecret | undefined> {
  const isSaid = (name: string): boolean => envValue(env[name]) !== '';
  if (!isSaid('QUORATE_AUTH_TOKENS_FILE') || CREDENTIAL_VARIABLES.some(isSaid)) return undefined;
  const file = join(directory, 'secret');
  await mkdir(directory, { recursive: true });
  // An earlier or concurrent start may have created the file already.
  await writeFile(file, randomBytes(32).toString('hex'), { flag: 'wx', mode: 0o600 }).catch(
    ignoreExisting,
  );
  return { file, env: { [NAME]: await readFile(file, 'utf8') } };
}

function ignoreExisting(error: NodeJS.ErrnoException): void {
  if (error.code !== 'EEXIST') throw error;
}
