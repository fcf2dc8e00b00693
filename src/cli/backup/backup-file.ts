/**
 * Defines and reads the backup file format. A backup holds the logs of all groups in one file, `main` first.
 *
 * ```
 *  "quorate backup 2\n"  [header]  ( [group]  [snapshot] … []  [entries with outcomes] … [] ) …  [end]
 *
 *  [ ]      a part: a 4-byte big-endian length, followed by that many bytes
 *  header   {cluster_id, created_at}
 *  group    {group, incarnation, after, last, digest, snapshot}    a trimmed log has a snapshot at index `after`
 *  end      {groups}                                               the number of groups
 * ```
 *
 * `digest` covers all outcomes up to the last entry. Replaying the file must produce the same digest.
 */
import { createHash } from 'node:crypto';
import { type FileHandle, open } from 'node:fs/promises';
import { z } from 'zod';
import { damageError } from '../../log/format/log-error.ts';
import { groupBytes } from '../../log/format/group.ts';
import { keyWithNumber } from '../../log/store/keys.ts';
import type { AuditRecord } from '../../log/format/audit-record.ts';
import type { AuditSource, AuditSnapshot } from '../../projections/history/audit-source.ts';
import { projectionsOf } from '../../projections/registry.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import { decodeRecords } from '../log/sources/recorded-bytes.ts';
import { tryParseJson } from '../../base/terminal-text.ts';

export const MAGIC = Buffer.from('quorate backup 2\n');
export const LENGTH_BYTES = 4;
/** Maximum size of a part. A part holds one response from a node, which is far smaller. */
const PART_BYTES_MAX = 64 * 1024 * 1024;

export const MAIN = { id: 'main', incarnation: 0 } as const;

const HEADER = z.object({ cluster_id: z.string(), created_at: z.string() });
export type Header = z.output<typeof HEADER>;

const GROUP = z.object({
  group: z.string(),
  incarnation: z.int().min(0),
  /** The index before the first entry in the backup. */
  after: z.int().min(0),
  last: z.int().min(0),
  digest: z.string(),
  /** The SHA-256 at the end of the snapshot file, or null if the log is untrimmed. */
  snapshot: z.string().nullable(),
});
export type GroupHeader = z.output<typeof GROUP>;

const END = z.object({ groups: z.int() });

/** One group of a backup. */
export interface Section {
  readonly header: GroupHeader;
  readonly evidence: AuditSource;
}

export interface Backup {
  readonly header: Header;
  readonly sections: readonly Section[];
  /** False if the file is truncated. */
  readonly isWhole: boolean;
  close(): Promise<void>;
}

/**
 * Opens a backup file and locates its sections.
 * @throws CommandError if the file is unreadable or is not a backup.
 */
export async function openBackup(path: string): Promise<Backup> {
  const file = await open(path, 'r').catch((error: Error) => {
    throw new CommandError(
      EXIT.usage,
      `${path} cannot be read: ${error.message}; check the path and its permissions`,
    );
  });
  const magic = await bytesAt(file, 0, MAGIC.length);
  const { value: header, next } = await jsonAt(file, MAGIC.length, HEADER);
  if (!magic.equals(MAGIC) || header === undefined) {
    await file.close();
    throw new CommandError(
      EXIT.usage,
      `${path} is not a backup file that this release can read; name a file that \`quorate backup\` of this or an older release wrote`,
    );
  }
  return { header, ...(await sectionsFrom(file, next)), close: () => file.close() };
}

/** Locates the section of each group, skipping over the content. */
async function sectionsFrom(
  file: FileHandle,
  start: number,
): Promise<Pick<Backup, 'sections' | 'isWhole'>> {
  const sections: Section[] = [];
  let offset = start;
  let group = await jsonAt(file, offset, GROUP);
  while (group.value !== undefined) {
    const entries = await endOfRun(file, group.next);
    sections.push(sectionOf(file, group.value, { snapshot: group.next, entries }));
    offset = await endOfRun(file, entries);
    group = await jsonAt(file, offset, GROUP);
  }
  const end = await jsonAt(file, offset, END);
  return { sections, isWhole: end.value?.groups === sections.length };
}

/** The file offsets of a group's snapshot and entries. */
interface SectionOffsets {
  readonly snapshot: number;
  readonly entries: number;
}

function sectionOf(file: FileHandle, header: GroupHeader, places: SectionOffsets): Section {
  const { group: id, incarnation, after, last, snapshot } = header;
  const kept: AuditSnapshot = {
    index: after,
    where: `the snapshot of ${id} in the backup`,
    content: () => snapshotContent(file, header, places.snapshot),
  };
  const evidence = {
    group: { id, incarnation },
    projections: projectionsOf(id),
    first: after + 1,
    last,
    read: () => readRecords(file, after, places.entries),
    snapshots: snapshot === null ? [] : [kept],
  };
  return { header, evidence };
}

/**
 * Yields the parts of a group's snapshot.
 * @throws LogError `damaged`, after the last part, if the content does not match the SHA-256 in the group header.
 */
async function* snapshotContent(
  file: FileHandle,
  { group: id, incarnation, after, snapshot }: GroupHeader,
  start: number,
): AsyncGenerator<Buffer> {
  const hash = createHash('sha256').update(keyWithNumber(groupBytes({ id, incarnation }), after));
  for await (const { bytes } of readParts(file, start)) {
    hash.update(bytes);
    yield bytes;
  }
  if (hash.digest('hex') !== snapshot) throw damageError(`the snapshot of ${id} is damaged`);
}

async function* readRecords(
  file: FileHandle,
  after: number,
  start: number,
): AsyncGenerator<readonly AuditRecord[]> {
  let index = after + 1;
  for await (const { bytes, next } of readParts(file, start)) {
    const where = `byte ${next - bytes.length} of the backup`;
    const part = [...decodeRecords({ bytes, where, index })];
    yield part;
    index += part.length;
  }
}

interface Part {
  readonly bytes: Buffer;
  readonly next: number;
}

/**
 * Yields parts up to the next empty part. If the file is truncated, stops there, and the remaining entries are reported
 * as missing.
 */
async function* readParts(file: FileHandle, start: number): AsyncGenerator<Part> {
  let part = await partAt(file, start);
  while (part.bytes.length > 0) {
    yield part;
    part = await partAt(file, part.next);
  }
}

async function endOfRun(file: FileHandle, start: number): Promise<number> {
  let offset = start;
  let length = await lengthAt(file, offset);
  while (length > 0) {
    offset += LENGTH_BYTES + length;
    length = await lengthAt(file, offset);
  }
  return offset + LENGTH_BYTES;
}

async function jsonAt<Value>(
  file: FileHandle,
  offset: number,
  schema: z.ZodType<Value>,
): Promise<{ readonly value: Value | undefined; readonly next: number }> {
  const { bytes, next } = await partAt(file, offset);
  return { value: schema.safeParse(tryParseJson(bytes.toString())).data, next };
}

/** Reads the part at `offset`. Returns an empty part at the end of the file, or if the part is truncated. */
async function partAt(file: FileHandle, offset: number): Promise<Part> {
  const length = await lengthAt(file, offset);
  const bytes = await bytesAt(file, offset + LENGTH_BYTES, length);
  const isWhole = bytes.length === length;
  return { bytes: isWhole ? bytes : bytes.subarray(0, 0), next: offset + LENGTH_BYTES + length };
}

async function lengthAt(file: FileHandle, offset: number): Promise<number> {
  const bytes = await bytesAt(file, offset, LENGTH_BYTES);
  const length = bytes.length < LENGTH_BYTES ? 0 : bytes.readUInt32BE();
  return length > PART_BYTES_MAX ? 0 : length;
}

async function bytesAt(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, position);
  return buffer.subarray(0, bytesRead);
}
