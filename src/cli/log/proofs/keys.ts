/** `quorate log new-key` and `quorate log public-key`. */
import { randomBytes } from 'node:crypto';
import { derivePrivateKey, isKeyName, SEED_BYTES } from '../../../log/proofs/note.ts';
import { withNode } from '../../terminal/connection.ts';
import type { ConnectionFlags } from '../../terminal/declare.ts';
import { CommandError, EXIT } from '../../terminal/exit.ts';
import type { Report } from '../../terminal/report.ts';
import type { Invocation } from '../../terminal/screen.ts';
import { escapeControls } from '../../../base/terminal-text.ts';
import { shellQuote } from '../../terminal/this-command.ts';

export async function logNewKey({ name }: { readonly name: string }): Promise<Report> {
  if (!isKeyName(name))
    throw new CommandError(
      EXIT.usage,
      'the name of a key has at most 255 characters, without spaces and +',
    );
  const { text, publicKey } = derivePrivateKey(name, randomBytes(SEED_BYTES));
  const lines = [
    'Set this on the nodes, and keep it out of their data directories. It cannot be shown again:',
    `  QUORATE_CHECKPOINT_KEY=${shellQuote(text)}`,
    '',
    'Give this public key to those who check proofs, as a line in the file of --keys:',
    `  ${publicKey.text}`,
  ];
  return { exit: EXIT.fine, data: { private_key: text, public_key: publicKey.text }, lines };
}

/** Asks every address, because each node has its own key unless CHECKPOINT_KEY is set. */
export async function logPublicKeys(
  invocation: Invocation,
  options: ConnectionFlags,
): Promise<Report> {
  const rows = await Promise.all(
    options.url.map((url) =>
      withNode(invocation, { ...options, url: [url] }, async ({ client, call }) => ({
        url: client.url,
        public_key: await client.proofs.publicKey(call),
      })),
    ),
  );
  const lines = [...new Set(rows.map(({ public_key }) => escapeControls(public_key)))];
  return { exit: EXIT.fine, data: rows, rows, lines };
}
