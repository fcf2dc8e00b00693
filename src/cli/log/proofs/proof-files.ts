/** Reads the checkpoints, proofs and keys that users hand back, and checks their signatures. */
import { readFile, stat } from 'node:fs/promises';
import { textOf } from '../../../config/text-file.ts';
import {
  type Checkpoint,
  formatOrigin,
  lastIndexOf,
  parseCheckpoint,
} from '../../../log/proofs/checkpoint.ts';
import { type EntryProof, parseProof, PROOF_HEADER } from '../../../log/proofs/entry-proof.ts';
import { FormatError, normalizeLines } from '../../../log/proofs/lines.ts';
import {
  checkSignatures,
  parsePublicKey,
  parsePublicKeys,
  type PublicKey,
} from '../../../log/proofs/note.ts';
import { isNotFound } from '../../../log/store/directory.ts';
import { CommandError, EXIT } from '../../terminal/exit.ts';
import { escapeControls } from '../../../base/terminal-text.ts';

/** A proof holds an entry of up to 1 MiB and its outcome. */
const FILE_BYTES_MAX = 64 * 1024 * 1024;

async function readText(file: string): Promise<string> {
  try {
    if ((await stat(file)).size > FILE_BYTES_MAX) throw new Error('it is larger than 64 MiB');
    const text = textOf(await readFile(file));
    if (text.trim() === '') throw new Error('it is empty');
    return text;
  } catch (error) {
    throw new CommandError(EXIT.usage, escapeControls(`${file} cannot be read: ${causeOf(error)}`));
  }
}

function causeOf(error: unknown): string {
  return isNotFound(error) ? 'there is no such file' : (error as Error).message;
}

/** Runs a parser, and reports a malformed text under the name of its source. */
export function parseFrom<Value>(source: string, parse: () => Value): Value {
  try {
    return parse();
  } catch (error) {
    if (!(error instanceof FormatError)) throw error;
    throw new CommandError(EXIT.usage, escapeControls(`${source} ${error.message}`));
  }
}

export async function readProof(file: string): Promise<EntryProof> {
  const text = normalizeLines(await readText(file));
  return parseFrom(file, () => parseProof(text));
}

/** Reads a checkpoint, or the checkpoint at the end of a proof. */
export async function readCheckpoint(file: string): Promise<Checkpoint> {
  const text = normalizeLines(await readText(file));
  return parseFrom(file, () =>
    text.startsWith(PROOF_HEADER) ? parseProof(text).checkpoint : parseCheckpoint(text),
  );
}

/** Reads a file of public keys. A public key is accepted in place of the file's name. */
export async function readKeys(file: string): Promise<readonly PublicKey[]> {
  const given = parsePublicKey(file);
  if (given !== undefined) return [given];
  if (file.startsWith('PRIVATE+KEY+'))
    throw new CommandError(EXIT.usage, '--keys is a private key; give the public key');
  const text = await readText(file);
  return parseFrom(file, () => parsePublicKeys(text));
}

/**
 * Returns the names of the trusted keys that signed a checkpoint.
 * @throws CommandError if there is none, or if the signature of a trusted key is wrong.
 */
export function requireSigners(
  { note }: Checkpoint,
  keys: readonly PublicKey[],
): readonly string[] {
  const { valid, invalid } = checkSignatures(note, keys);
  if (invalid.length > 0)
    throw rejection(
      `the signature of ${namesOf(invalid).join(', ')} is wrong: the checkpoint was changed after it was signed`,
    );
  if (valid.length > 0) return namesOf(valid);
  throw rejection(
    `no key of --keys has signed the checkpoint; it names ${namesOf(note.signatures).join(', ')}. ` +
      'Without CHECKPOINT_KEY, each node has its own key',
  );
}

/** Like `requireSigners`, for an optional `--keys`. Returns no names if it is absent. */
export async function checkSigners(
  checkpoint: Checkpoint,
  keysFile: string | undefined,
): Promise<readonly string[]> {
  return keysFile === undefined ? [] : requireSigners(checkpoint, await readKeys(keysFile));
}

function namesOf(keys: readonly Pick<PublicKey, 'name' | 'id'>[]): readonly string[] {
  return keys.map(({ name, id }) => `${name}+${id}`);
}

export function rejection(reason: string): CommandError {
  return new CommandError(EXIT.finding, escapeControls(reason));
}

/** Returns the name by which `--group` selects exactly the log of a checkpoint. */
export function groupOf({ origin: { group } }: Checkpoint): string {
  return group.incarnation === 0 ? group.id : `${group.id}@${group.incarnation}`;
}

export function checkpointJson(checkpoint: Checkpoint) {
  const { origin, size, root } = checkpoint;
  return {
    origin: formatOrigin(origin),
    cluster_id: origin.cluster,
    group: origin.group.id,
    incarnation: origin.group.incarnation,
    history: origin.history,
    first: origin.first,
    last: lastIndexOf(checkpoint),
    size,
    root: root.toString('base64'),
  };
}
