/** `quorate log checkpoint` and `quorate log prove` fetch evidence from a running node. */
import { rename, rm, writeFile } from 'node:fs/promises';
import { isConsistent } from '../../../log/proofs/audit-paths.ts';
import {
  type Checkpoint,
  formatOrigin,
  lastIndexOf,
  parseCheckpoint,
} from '../../../log/proofs/checkpoint.ts';
import { parseProof } from '../../../log/proofs/entry-proof.ts';
import { type Service, withNode } from '../../terminal/connection.ts';
import type { ConnectionFlags } from '../../terminal/declare.ts';
import { CommandError, EXIT } from '../../terminal/exit.ts';
import type { Report } from '../../terminal/report.ts';
import type { Invocation } from '../../terminal/screen.ts';
import { escapeControls } from '../../../base/terminal-text.ts';
import { whileHashing } from './hashing-progress.ts';
import {
  checkpointJson,
  checkSigners,
  groupOf,
  parseFrom,
  readCheckpoint,
  rejection,
} from './proof-files.ts';

export interface ProveOptions extends ConnectionFlags {
  readonly group?: string;
  readonly out?: string;
}

export interface CheckpointOptions extends ProveOptions {
  readonly extends?: string;
  readonly keys?: string;
}

export async function logCheckpoint(
  invocation: Invocation,
  options: CheckpointOptions,
): Promise<Report> {
  const earlier = options.extends === undefined ? undefined : await readCheckpoint(options.extends);
  const group = options.group ?? (earlier && groupOf(earlier));
  return withNode(invocation, options, async (service) => {
    const { client, call, screen } = service;
    const text = await whileHashing(screen, () => client.proofs.checkpoint({ group }, call));
    const checkpoint = parseFrom(`the answer of ${client.url}`, () => parseCheckpoint(text));
    await checkSigners(checkpoint, options.keys);
    if (earlier !== undefined) await requireContinuation(service, earlier, checkpoint);
    const data = { ...checkpointJson(checkpoint), checkpoint: text };
    const summary = `entries ${data.first} to ${data.last} of ${groupOf(checkpoint)}`;
    return deliver({ text, data, summary }, options.out);
  });
}

export function logProve(
  invocation: Invocation,
  options: ProveOptions,
  index: number,
): Promise<Report> {
  return withNode(invocation, options, async ({ client, call, screen }) => {
    const text = await whileHashing(screen, () =>
      client.proofs.prove(index, { group: options.group }, call),
    );
    const { checkpoint } = parseFrom(`the answer of ${client.url}`, () => parseProof(text));
    const data = { index, ...checkpointJson(checkpoint), proof: text };
    return deliver(
      { text, data, summary: `entry ${index} of ${groupOf(checkpoint)}` },
      options.out,
    );
  });
}

/** Requires that the entries of the earlier checkpoint are the first entries of the newer one. */
async function requireContinuation(
  { client, call }: Service,
  earlier: Checkpoint,
  newer: Checkpoint,
): Promise<void> {
  if (earlier.origin.first !== newer.origin.first)
    throw rejection(
      `the earlier tree begins at entry ${earlier.origin.first} and this one at ${newer.origin.first}, so they cannot be compared; ask the node that signed the earlier checkpoint`,
    );
  const sizes = { from: earlier.size, to: newer.size, group: groupOf(newer) };
  if (sizes.from > sizes.to)
    throw forkError(earlier, newer, `it ends at entry ${lastIndexOf(newer)}`);
  const { hashes } = await client.proofs.consistency(sizes, call);
  if (
    !isConsistent(
      earlier,
      newer,
      hashes.map((hash) => Buffer.from(hash, 'base64')),
    )
  )
    throw forkError(earlier, newer, 'its entries are different');
}

function forkError(earlier: Checkpoint, newer: Checkpoint, reason: string): CommandError {
  const [before, now] = [formatOrigin(earlier.origin), formatOrigin(newer.origin)];
  const cause =
    before === now
      ? 'It was changed; keep the earlier checkpoint'
      : `It was restored from an older copy, or is another log: the origin was ${before} and is ${now}`;
  return rejection(
    `the log does not continue the checkpoint of entry ${lastIndexOf(earlier)}: ${reason}. ${cause}`,
  );
}

interface Evidence {
  readonly text: string;
  readonly data: object;
  readonly summary: string;
}

async function deliver(
  { text, data, summary }: Evidence,
  file: string | undefined,
): Promise<Report> {
  if (file === undefined)
    return { exit: EXIT.fine, data, lines: text.trimEnd().split('\n').map(escapeControls) };
  await replaceFile(file, text);
  return { exit: EXIT.fine, data, lines: [escapeControls(`wrote ${file}: ${summary}`)] };
}

/** Replaces a file atomically, because it may hold the only earlier checkpoint. */
async function replaceFile(file: string, text: string): Promise<void> {
  const temporary = `${file}.${process.pid}.unfinished`;
  try {
    await writeFile(temporary, text, { flush: true });
    await rename(temporary, file);
  } catch (error) {
    await rm(temporary, { force: true }).catch(() => undefined);
    const cause = (error as Error).message.replace(/, \w+ '.*$/s, '');
    throw new CommandError(EXIT.disk, escapeControls(`${file} cannot be written: ${cause}`));
  }
}
