/**
 * Checkpoints, as in C2SP tlog-checkpoint 1.0.0: a signed note with the origin, the size and the root of a tree.
 *
 * ```
 *  quorate/CLUSTER/GROUP@INCARNATION/HISTORY/FIRST        each part is percent-encoded
 *  number of leaves
 *  base64(root)
 * ```
 *
 * One origin must never have two roots for one size. A restore forks the log and a group name can be reused, so the
 * origin names the history and the incarnation. FIRST is the index of the entry in leaf 0. It is 1, unless the log was
 * trimmed before it had a tree.
 */
import type { GroupId } from '../format/group.ts';
import { FormatError, parseCount, parseHash } from './lines.ts';
import { type Note, parseNote, type PrivateKey, signNote } from './note.ts';

export interface Origin {
  readonly cluster: string;
  readonly group: GroupId;
  readonly history: string;
  readonly first: number;
}

export interface TreeHead {
  readonly origin: Origin;
  readonly size: number;
  readonly root: Buffer;
}

export interface Checkpoint extends TreeHead {
  readonly note: Note;
}

const PART = "((?:[\\w.!~*'():-]|%[0-9A-F]{2})+)";
const ORIGIN = new RegExp(`^quorate/${PART}/${PART}@(\\d{1,16})/${PART}/([1-9]\\d{0,14})$`);

function encodePart(part: string): string {
  return encodeURIComponent(part).replaceAll('%3A', ':');
}

export function formatOrigin({ cluster, group, history, first }: Origin): string {
  const name = `${encodePart(group.id)}@${group.incarnation}`;
  return ['quorate', encodePart(cluster), name, encodePart(history), first].join('/');
}

function parseOrigin(line: string): Origin {
  try {
    const [, cluster, id, incarnation, history, first] = (ORIGIN.exec(line) as string[]).map(
      decodeURIComponent,
    ) as [string, string, string, string, string, string];
    const group = { id, incarnation: Number(incarnation) };
    return { cluster, group, history, first: Number(first) };
  } catch {
    // The line does not match, or its escapes are not UTF-8.
    throw new FormatError(
      'has no checkpoint of Quorate, which begins with a line quorate/CLUSTER/GROUP/HISTORY/FIRST',
    );
  }
}

/** Returns the index of the last entry that a tree covers. */
export function lastIndexOf({ origin, size }: Omit<TreeHead, 'root'>): number {
  return origin.first + size - 1;
}

export function signCheckpoint({ origin, size, root }: TreeHead, key: PrivateKey): string {
  return signNote(`${formatOrigin(origin)}\n${size}\n${root.toString('base64')}\n`, key);
}

/**
 * Parses a checkpoint without verifying its signatures.
 * @throws FormatError
 */
export function parseCheckpoint(text: string): Checkpoint {
  const [first, size = '', root = ''] = text.split('\n', 3);
  return {
    origin: parseOrigin(String(first)),
    size: parseCount(size, 'a tree size'),
    root: parseHash(root, 'a root'),
    note: parseNote(text),
  };
}
