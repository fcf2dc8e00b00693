/**
 * A backup: the logs of all groups in one file, `main` first.
 *
 * ```
 *  "quorate backup 2\n"  [header]  ( [group]  [snapshot] … []  [entries with outcomes] … [] ) …  [end]
 *
 *  [ ]      4 bytes of length, big-endian, and so many bytes
 *  header   {cluster_id, created_at}
 *  group    {group, incarnation, after, last, digest, snapshot}       a log that was trimmed has a snapshot of entry `after`
 *  end      {groups}                                                  how many there are
 * ```
 *
 * The digest is that of all outcomes up to the last entry. Replaying the file must come to it.
 */
import { createHash } from 'node:crypto';
import { type FileHandle, open } from 'node:fs/promises';
import { z } from 'zod';
import { damaged } from '../../log/format/fault.ts';
import { groupBytes } from '../../log/format/group.ts';
import { numbered } from '../../log/store/keys.ts';
import type { Sighting } from '../../log/format/audit-record.ts';
import type { Evidence, SnapshotEvidence } from '../../projections/history/evidence.ts';
import { projectionsOf } from '../../projections/registry.ts';
import { CommandFault, EXIT } from '../terminal/exit.ts';
import { sightAnswer } from '../log/recorded-bytes.ts';
import { jsonOf } from '../terminal/text.ts';

export const MAGIC = Buffer.from('quorate backup 2\n');
export const LENGTH_BYTES = 4;
/** A part is one answer of a node, which is far smaller. */
const PART_BYTES_MAX = 64 * 1024 * 1024;

export const MAIN = { id: 'main', incarnation: 0 } as const;

const HEADER = z.object({ cluster_id: z.string(), created_at: z.string() });
export type Header = z.output<typeof HEADER>;

const GROUP = z.object({
  group: z.string(),
  incarnation: z.int().min(0),
  /** The entry that the log begins after. */
  after: z.int().min(0),
  last: z.int().min(0),
  digest: z.string(),
  /** The sha-256 that its file ends in; null: the log is whole. */
  snapshot: z.string().nullable(),
});
export type GroupHeader = z.output<typeof GROUP>;

const END = z.object({ groups: z.int() });

/** One group of a backup. */
export interface Section {
  readonly header: GroupHeader;
  readonly evidence: Evidence;
}

export interface Backup {
  readonly header: Header;
  readonly sections: readonly Section[];
  /** False: the file was cut off. */
  readonly isWhole: boolean;
  close(): Promise<void>;
}

/** @throws CommandFault where the file is no backup */
export async function openBackup(path: string): Promise<Backup> {
  const file = await open(path, 'r').catch((error: Error) => {
    throw new CommandFault(
      EXIT.usage,
      `${path} cannot be read: ${error.message}; check the path and its permissions`,
    );
  });
  const magic = await bytesAt(file, 0, MAGIC.length);
  const { value: header, next } = await jsonAt(file, MAGIC.length, HEADER);
  if (!magic.equals(MAGIC) || header === undefined) {
    await file.close();
    throw new CommandFault(
      EXIT.usage,
      `${path} is not a backup file that this release can read; name a file that \`quorate backup\` of this or an older release wrote`,
    );
  }
  return { header, ...(await sectionsFrom(file, next)), close: () => file.close() };
}

/** Finds the groups; their content is passed over. */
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

/** Where the parts of a group begin. */
interface Places {
  readonly snapshot: number;
  readonly entries: number;
}

function sectionOf(file: FileHandle, header: GroupHeader, places: Places): Section {
  const { group: id, incarnation, after, last, snapshot } = header;
  const kept: SnapshotEvidence = {
    index: after,
    where: `the snapshot of ${id} in the backup`,
    content: () => snapshotContent(file, header, places.snapshot),
  };
  const evidence = {
    group: { id, incarnation },
    projections: projectionsOf(id),
    first: after + 1,
    last,
    read: () => sightings(file, after, places.entries),
    snapshots: snapshot === null ? [] : [kept],
  };
  return { header, evidence };
}

/** @throws LogFault `damaged`, after the last part, where it is not what the node had */
async function* snapshotContent(
  file: FileHandle,
  { group: id, incarnation, after, snapshot }: GroupHeader,
  start: number,
): AsyncGenerator<Buffer> {
  const hash = createHash('sha256').update(numbered(groupBytes({ id, incarnation }), after));
  for await (const { bytes } of run(file, start)) {
    hash.update(bytes);
    yield bytes;
  }
  if (hash.digest('hex') !== snapshot) throw damaged(`the snapshot of ${id} is damaged`);
}

async function* sightings(
  file: FileHandle,
  after: number,
  start: number,
): AsyncGenerator<readonly Sighting[]> {
  let index = after + 1;
  for await (const { bytes, next } of run(file, start)) {
    const where = `byte ${next - bytes.length} of the backup`;
    const part = [...sightAnswer({ bytes, where, index })];
    yield part;
    index += part.length;
  }
}

interface Part {
  readonly bytes: Buffer;
  readonly next: number;
}

/** Parts up to an empty one, or to where the file was cut off: the entries that follow are missed then. */
async function* run(file: FileHandle, start: number): AsyncGenerator<Part> {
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
  return { value: schema.safeParse(jsonOf(bytes.toString())).data, next };
}

/** Nothing at the end of the file, and where it was cut off. */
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
