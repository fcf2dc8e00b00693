import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ensureLocalSecret } from '../../../src/cli/cluster/local-secret.ts';
import { temporaryDirectory } from '../log/written-directory.ts';

const TOKENS = { QUORATE_AUTH_TOKENS_FILE: 'tokens.json' };

test('nodes whose clients have tokens get a secret, and the same one at the next start', async () => {
  const directory = join(await temporaryDirectory(), 'cluster');
  const first = await ensureLocalSecret(directory, TOKENS);
  expect(first?.env['QUORATE_CLUSTER_SECRET']).toMatch(/^[0-9a-f]{64}$/);
  expect((await stat(first!.file)).mode & 0o777).toBe(0o600);
  expect(await ensureLocalSecret(directory, TOKENS)).toEqual(first);
});

test.each([
  {},
  { ...TOKENS, QUORATE_CLUSTER_SECRET: 'said' },
  { ...TOKENS, RINGRIFT_CLUSTER_AUTH_TOKEN: 'said' },
  { ...TOKENS, QUORATE_CLUSTER_TLS_KEY: 'node.key' },
])('with %j none is drawn', async (env) => {
  expect(await ensureLocalSecret(await temporaryDirectory(), env)).toBeUndefined();
});
