/**
 * The files that hold the output of one attempt, and reading them.
 *
 * ```
 *  STATE/output/NODE/ID-TOKEN-HASH/0.log          plain UTF-8; the name is the offset of the first byte
 *                                  12582912.log   a gap between two files is output that was cut
 *                                  13000000.end   empty; the attempt has ended, with this size
 * ```
 */
import { createHash } from 'node:crypto';
import { open, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { OutputRead } from '../../api/responses/output.ts';

/** The size of one answer. JSON within JSON can quadruple it, and a request to a node holds 1 MiB. */
export const READ_BYTES = 128 * 1024;
const LINE_FEED = 0x0a;
const FILE_NAME = /^(\d{1,16})\.(log|end)$/;
const FOLDER_NAME = /^[\w-]+-\d+-[\da-f]{16}$/;

export type AttemptKey = Pick<OutputRead, 'work_id' | 'added_at' | 'token'>;

/** The hash tells apart ids that differ only in case, and the items of clusters that shared the directory. */
export function folderNameOf({ work_id, added_at, token }: AttemptKey): string {
  const hash = createHash('sha256').update(`${work_id} ${added_at}`).digest('hex').slice(0, 16);
  return `${work_id.replaceAll(/[^\w-]/g, '_')}-${token}-${hash}`;
}

export function isAttemptFolder(name: string): boolean {
  return FOLDER_NAME.test(name);
}

export interface Segment {
  readonly path: string;
  readonly start: number;
  readonly end: number;
}

export interface AttemptFiles {
  /** The files that hold text, in order. */
  readonly segments: readonly Segment[];
  readonly size: number;
  readonly hasEnded: boolean;
}

/** @throws ENOENT if the attempt has no folder, or if a file is removed meanwhile */
export async function listFiles(folder: string): Promise<AttemptFiles> {
  const names = (await readdir(folder)).filter((name) => FILE_NAME.test(name));
  const files: Segment[] = [];
  for (const name of names) {
    const [path, start] = [join(folder, name), Number.parseInt(name, 10)];
    files.push({ path, start, end: start + (await stat(path)).size });
  }
  return {
    segments: files.filter(({ start, end }) => end > start).sort((a, b) => a.start - b.start),
    size: Math.max(0, ...files.map(({ end }) => end)),
    hasEnded: names.some((name) => name.endsWith('.end')),
  };
}

/** Reads from the first byte at or after `offset` that is kept. Returns undefined if there is none. */
export async function readText(
  segments: readonly Segment[],
  offset: number,
): Promise<{ readonly offset: number; readonly text: string } | undefined> {
  const segment = segments.find(({ end }) => end > offset);
  if (segment === undefined) return undefined;
  const from = Math.max(offset, segment.start);
  const bytes = await readRange(segment, from, Math.min(segment.end, from + READ_BYTES));
  const lines = bytes.subarray(0, lengthOfLines(bytes));
  const text = lines.toString();
  // Readers count the bytes of the text, so a damaged file must give as many as it has.
  const isIntact = Buffer.byteLength(text) === lines.length;
  return { offset: from, text: isIntact ? text : toAscii(lines) };
}

function toAscii(bytes: Buffer): string {
  return bytes.toString('latin1').replaceAll(/[\u0080-\u00FF]/g, '?');
}

/** Returns the length of the whole lines in `bytes`, or else that of the whole characters. */
export function lengthOfLines(bytes: Buffer): number {
  const length = bytes.lastIndexOf(LINE_FEED) + 1;
  if (length > 0) return length;
  // Every byte of UTF-8 but the first of a character has the bits 10 at the top.
  const last = bytes.findLastIndex((byte) => byte >> 6 !== 0b10);
  return last > 0 && bytes.readUInt8(last) >= 0x80 ? last : bytes.length;
}

/** Returns the offset at which the last `lines` lines begin, or 0 if there are not that many. */
export async function findTail(
  { segments, size }: Pick<AttemptFiles, 'segments' | 'size'>,
  lines: number,
): Promise<number> {
  if (lines === 0) return size;
  // The line feed at the very end closes the last line.
  let left = lines + 1;
  for await (const offset of lineStarts(segments)) {
    if (offset.length >= left) return offset.at(-left) as number;
    left -= offset.length;
  }
  return 0;
}

/** Yields the offsets that follow a line feed, in ascending blocks from the last block to the first. */
async function* lineStarts(segments: readonly Segment[]): AsyncGenerator<readonly number[]> {
  for (const segment of segments.toReversed())
    for (let end = segment.end; end > segment.start; end -= READ_BYTES) {
      const from = Math.max(segment.start, end - READ_BYTES);
      yield offsetsAfterLineFeeds(await readRange(segment, from, end), from);
    }
}

function offsetsAfterLineFeeds(bytes: Buffer, from: number): readonly number[] {
  const offsets: number[] = [];
  for (let at = bytes.indexOf(LINE_FEED); at !== -1; at = bytes.indexOf(LINE_FEED, at + 1))
    offsets.push(from + at + 1);
  return offsets;
}

async function readRange({ path, start }: Segment, from: number, to: number): Promise<Buffer> {
  const file = await open(path);
  try {
    const { buffer, bytesRead } = await file.read(
      Buffer.alloc(to - from),
      0,
      to - from,
      from - start,
    );
    return buffer.subarray(0, bytesRead);
  } finally {
    await file.close();
  }
}
