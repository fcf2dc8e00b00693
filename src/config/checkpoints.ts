/** The setting for signing checkpoints. */
import { z } from 'zod';
import { parsePrivateKey } from '../log/proofs/note.ts';
import { unquote } from './env-value.ts';
import { setting } from './setting.ts';

const privateKey = z.string().transform((text, context) => {
  const key = parsePrivateKey(unquote(text));
  if (key !== undefined) return key;
  context.addIssue({
    code: 'custom',
    message: 'is not a complete private key (PRIVATE+KEY+…); `quorate log new-key` makes one',
  });
  return z.NEVER;
});

export const CHECKPOINT_SETTINGS = {
  CHECKPOINT_KEY: setting({
    comment:
      'Key that signs checkpoints, from `quorate log new-key`; default: a key that the node keeps in its data directory',
    example: 'PRIVATE+KEY+example+d548005b+AQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA',
    fallback: undefined,
    schema: privateKey.optional(),
    isSecret: true,
  }),
};
