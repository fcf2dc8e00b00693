import { expect, it } from 'vitest';
import { Redactor, withoutNodeSecrets } from '../../../src/worker/output/secrets.ts';

it('hides the secrets of a node from commands, in every spelling', () => {
  const kept = { QUORATE_TOKEN: 'a', QUORATE_URL: 'b', HF_TOKEN: 'c' };
  const hidden = [
    'QUORATE_CLUSTER_SECRET',
    'QUORATE_CLUSTER_FORMER_SECRET',
    'RINGRIFT_CLUSTER_AUTH_TOKEN',
    'QUORATE_WEBHOOK_KEY',
    'QUORATE_WEBHOOK_FORMER_KEY ',
    'QUORATE_CLUSTER_TLS_KEY',
  ].map((name) => [name, 'made-up']);
  expect(withoutNodeSecrets({ ...kept, ...Object.fromEntries(hidden) })).toEqual(kept);
});

it('masks the token of the flag, that of the environment, and the secrets of a node', () => {
  const env = { QUORATE_TOKEN: '"of/the/env"', QUORATE_CLUSTER_SECRET: 'of-a-node' };
  const text = 'of-the-flag of/the/env of%2Fthe%2Fenv of-a-node other';
  expect(new Redactor(env, 'of-the-flag').redact(text)).toMatch(/^(\*+ ){4}other$/);
});
