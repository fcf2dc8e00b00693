/**
 * `quorate log verify --checkpoint` computes the root of a checkpoint again from the entries. Stored hashes replace
 * only trimmed entries. Wrong stored hashes can make the check fail, but never pass.
 */
import { type Checkpoint, lastIndexOf } from '../../../log/proofs/checkpoint.ts';
import { TILE_WIDTH } from '../../../log/proofs/tiles.ts';
import { Tree } from '../../../log/proofs/tree.ts';
import { rehash } from '../../../projections/history/rehash.ts';
import { CommandError, EXIT, type Exit } from '../../terminal/exit.ts';
import { formatColumns } from '../../terminal/layout.ts';
import { createProgress } from '../../terminal/progress.ts';
import type { Invocation, Screen } from '../../terminal/screen.ts';
import { escapeControls } from '../../../base/terminal-text.ts';
import type { LogOptions } from '../sources/open-log.ts';
import { checkpointJson, checkSigners, groupOf, readCheckpoint } from './proof-files.ts';
import type { LogSource } from '../sources/source.ts';
import { type CopyTree, storedHashesOf } from './stored-hashes.ts';

export interface VerifyOptions extends LogOptions {
  readonly checkpoint?: string;
  readonly keys?: string;
}

interface Verdict {
  /** `unknown`: the log lacks what the comparison needs. */
  readonly result: 'matches' | 'differs' | 'unknown';
  readonly detail: string;
}

const EXITS = { matches: EXIT.fine, differs: EXIT.corrupt, unknown: EXIT.finding } as const;
const PROGRESS_ENTRIES = 1_024;

export interface CheckpointResult {
  readonly exit: Exit;
  readonly data: Verdict & object;
  readonly lines: readonly string[];
}

export interface CheckpointAudit {
  /** The options, with the group of the checkpoint. */
  readonly options: LogOptions;
  run(source: LogSource): Promise<CheckpointResult>;
}

/** Reads the checkpoint and checks its signature, before the log is opened. */
export async function prepareAudit(
  invocation: Invocation,
  given: VerifyOptions,
): Promise<CheckpointAudit> {
  if (given.checkpoint === undefined)
    throw new CommandError(EXIT.usage, '--keys checks the signature of --checkpoint; give both');
  const checkpoint = await readCheckpoint(given.checkpoint);
  const signers = await checkSigners(checkpoint, given.keys);
  const options = { ...given, group: groupOf(checkpoint) };
  if (!['main', checkpoint.origin.group.id, options.group].includes(given.group))
    throw new CommandError(
      EXIT.usage,
      escapeControls(`${given.checkpoint} is a checkpoint of ${options.group}; leave out --group`),
    );
  const { screen } = invocation;
  const run = async (source: LogSource): Promise<CheckpointResult> => {
    const verdict = await compare({
      screen,
      source,
      checkpoint,
      copy: storedHashesOf(invocation, options, source),
    });
    const data = { ...checkpointJson(checkpoint), signed_by: signers, ...verdict };
    const facts = [
      ['checkpoint', `entries ${data.first} to ${data.last} of ${data.origin}`],
      ['signed by', signers.join(', ') || 'not checked without --keys'],
    ];
    const lines = formatColumns(facts.map((row) => row.map(escapeControls)));
    const last = screen.paint(
      verdict.result === 'matches' ? 'green' : 'red',
      escapeControls(verdict.detail),
    );
    return { exit: EXITS[verdict.result], data, lines: [...lines, last] };
  };
  return { options, run };
}

interface Comparison {
  readonly screen: Screen;
  readonly source: LogSource;
  readonly checkpoint: Checkpoint;
  readonly copy: CopyTree;
}

async function compare(comparison: Comparison): Promise<Verdict> {
  const { checkpoint, source } = comparison;
  const last = lastIndexOf(checkpoint);
  if (source.evidence.first > last)
    return {
      result: 'unknown',
      detail:
        'all entries of the checkpoint were trimmed, so nothing can be compared; use a newer checkpoint',
    };
  if (source.evidence.last < last)
    return {
      result: 'differs',
      detail: `the log ends at entry ${source.evidence.last}, before the checkpoint: entries were removed, it is an older copy, or this node is behind`,
    };
  const tree = await treeOfTrimmed(comparison);
  return tree instanceof Tree ? compareEntries(comparison, tree) : tree;
}

async function treeOfTrimmed({ checkpoint, source, copy }: Comparison): Promise<Tree | Verdict> {
  const { first } = checkpoint.origin;
  const oldest = source.evidence.first;
  if (oldest <= first) return new Tree(first);
  return copy(first, oldest - first).catch((error: unknown) => ({
    result: 'unknown',
    detail: `entries below ${oldest} were trimmed, and their hashes are missing (${(error as Error).message}); check another node`,
  }));
}

async function compareEntries(comparison: Comparison, tree: Tree): Promise<Verdict> {
  const { screen, source, checkpoint } = comparison;
  const [from, to] = [tree.next, lastIndexOf(checkpoint)];
  const progress = createProgress(screen, { what: 'hashing', from: from - 1, to });
  const report = (index: number): void => {
    if (index % PROGRESS_ENTRIES === 0) progress.at(index);
  };
  // A changed entry may fail to decode or to replay. The tree then ends before it.
  await rehash(source.evidence, tree, to, report)
    .catch((error: unknown) => rethrowIfOnline(source, error))
    .finally(() => progress.end());
  if (tree.next <= to)
    return {
      result: 'differs',
      detail: `entry ${tree.next} or its outcome is missing or damaged, so the log does not match the checkpoint`,
    };
  if ((await tree.root()).equals(checkpoint.root))
    return {
      result: 'matches',
      detail: `entries ${from} to ${to} match the checkpoint${trimmedNote(tree, from)}`,
    };
  const detail = `the log does NOT match the checkpoint: it was changed, was restored from an older copy, or is another log`;
  return { result: 'differs', detail: `${detail}${await locate(comparison, tree)}` };
}

function rethrowIfOnline({ live }: LogSource, error: unknown): void {
  if (live !== undefined) throw error;
}

function trimmedNote({ first }: Tree, from: number): string {
  return from > first ? '; earlier entries were trimmed' : '';
}

/** Names the first full tile in which the node's own hashes differ from the entries, if they are available. */
async function locate({ copy }: Comparison, tree: Tree): Promise<string> {
  const tiles = Math.floor(tree.size / TILE_WIDTH);
  const stored = await copy(tree.first, tiles * TILE_WIDTH).catch(() => tree);
  const rootIn = (each: Tree, index: number): string | undefined =>
    each.rootOfTile(index)?.toString('hex');
  const index = Array.from({ length: tiles }).findIndex(
    (_, at) => rootIn(stored, at) !== rootIn(tree, at),
  );
  const from = tree.first + index * TILE_WIDTH;
  return index < 0
    ? ''
    : `. The node's own hashes show a change in the entries ${from} to ${from + TILE_WIDTH - 1}`;
}
