/**
 * `quorate backup` copies the logs of a running cluster, or of a stopped node, to one file.
 *
 * ```
 *  copy main, with all acknowledged entries ─▶ copy the other groups ─▶ verify by replay ─▶ rename to the final name
 * ```
 *
 * A node stores only the groups in which it votes. If several addresses are given, each node supplies the groups that
 * are still missing.
 */
import { type FileHandle, open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { z } from 'zod';
import { QuorateError } from '../../client/client.ts';
import { syncDirectory } from '../../log/store/directory.ts';
import type { GroupId } from '../../log/format/group.ts';
import { readUint64 } from '../../log/format/integer.ts';
import type { AuditEntry, AuditRecord } from '../../log/format/audit-record.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import type { ConnectionFlags } from '../terminal/declare.ts';
import { escapeControls } from '../../base/terminal-text.ts';
import type { Invocation, Screen } from '../terminal/screen.ts';
import { formatNumber } from '../terminal/layout.ts';
import { openNode } from '../log/sources/online.ts';
import type { Records } from '../log/sources/source.ts';
import { parseResponse } from '../terminal/node-address.ts';
import { createProgress } from '../terminal/progress.ts';
import type { Report } from '../terminal/report.ts';
import { withNode, type Service } from '../terminal/connection.ts';
import { MAIN } from './backup-file.ts';
import { BackupWriter } from './backup-writer.ts';
import { wrapDiskError } from './disk-error.ts';
import { describeGaps, type StoppedNode, withStoppedNode } from './stopped-node.ts';
import { liveGroups, type VerifiedBackup, withVerifiedBackup } from './verified-backup.ts';

/** Maximum attempts per group. If the log is trimmed while it is read, the copy restarts from a newer snapshot. */
const TRIES_MAX = 5;

export function backUp(
  invocation: Invocation,
  asking: ConnectionFlags,
  path: string,
): Promise<Report> {
  return writeBackup(invocation.screen, path, {
    copy: (writer) => copyAll(invocation, asking, writer),
    check: assertComplete,
  });
}

/** Backs up a stopped node. The groups that it lacks are reported, because there may be no other node to ask. */
export function backUpDirectory(
  { screen }: Invocation,
  directory: string,
  path: string,
): Promise<Report> {
  return withStoppedNode({ directory, screen }, async (node) => {
    const copy = (writer: BackupWriter): Promise<void> => copyStopped(screen, node, writer);
    const { exit, data, lines } = await writeBackup(screen, path, { copy });
    const gaps = [`what the cluster acknowledged without ${node.nodeId}`, ...describeGaps(node)];
    const { missing, defects } = node;
    return {
      exit,
      data: { ...data, missing, defects },
      lines: [...lines, ...gaps.map((gap) => `it lacks ${escapeControls(gap)}`)],
    };
  });
}

async function copyStopped(screen: Screen, node: StoppedNode, writer: BackupWriter): Promise<void> {
  await writer.begin(node.header);
  for (const { header, evidence } of node.sections) {
    const [snapshot = NO_PARTS] = evidence.snapshots.map((start) => start.content());
    await writer.group(header, {
      snapshot,
      entries: entriesOf({ screen }, evidence, header.after),
    });
  }
  await writer.end();
}

interface BackupSource {
  readonly copy: (writer: BackupWriter) => Promise<void>;
  /** Throws if the verified file must not be kept. */
  readonly check?: (backup: VerifiedBackup) => void;
}

async function writeBackup(screen: Screen, path: string, { copy, check }: BackupSource) {
  const partial = `${path}.partial`;
  try {
    await withNewFile(partial, (file) => copy(new BackupWriter(file)));
    const data = await withVerifiedBackup({ path: partial, screen }, (backup) => {
      check?.(backup);
      return Promise.resolve(summaryOf(backup));
    });
    await rename(partial, path);
    await syncDirectory(dirname(path));
    const others =
      data.groups === 1
        ? ''
        : `, and ${formatNumber(data.groups - 1)} other ${data.groups === 2 ? 'group' : 'groups'}`;
    const line = `${path} holds main up to entry ${formatNumber(data.last)}${others}, and was verified`;
    return { exit: EXIT.fine, data: { file: path, ...data }, lines: [line] };
  } catch (error) {
    throw wrapDiskError(path, error);
  } finally {
    await rm(partial, { force: true });
  }
}

async function withNewFile(
  path: string,
  write: (file: FileHandle) => Promise<void>,
): Promise<void> {
  const file = await open(path, 'w');
  try {
    await write(file);
  } finally {
    await file.close();
  }
}

async function copyAll(
  invocation: Invocation,
  asking: ConnectionFlags,
  writer: BackupWriter,
): Promise<void> {
  const copied = new Set<number>();
  await withNode(invocation, asking, async (service) => {
    const { client, call } = service;
    const status = await client.cluster.status(call);
    const schema = z.object({ cluster: z.object({ cluster_id: z.string() }) });
    const { cluster } = parseResponse(schema, status);
    await writer.begin({ ...cluster, created_at: new Date().toISOString() });
    await copyGroup(service, writer, MAIN);
    copied.add(MAIN.incarnation);
    await copyOthers(service, writer, copied);
  });
  for (const url of asking.url.slice(1))
    await withNode(invocation, { ...asking, url: [url] }, (service) =>
      copyOthers(service, writer, copied),
    ).catch(ignoreUnreachable);
  await writer.end();
}

/** Ignores an unreachable node. `assertComplete` later detects any group that is missing as a result. */
function ignoreUnreachable(error: unknown): void {
  if (!(error instanceof CommandError && error.exit === EXIT.unreachable)) throw error;
}

async function copyOthers(
  service: Service,
  writer: BackupWriter,
  copied: Set<number>,
): Promise<void> {
  const { client, call } = service;
  for (const { group: id, incarnation } of await client.groups.list(call)) {
    if (copied.has(incarnation)) continue;
    await copyGroup(service, writer, { id, incarnation });
    copied.add(incarnation);
  }
  // Sealed groups are listed second, so that a group sealed in the meantime is in at least one list. Release 0.1.0 has
  // no list of sealed groups.
  await copySealed(service, writer, copied).catch(ignoreCode('not-found'));
}

async function copySealed(
  service: Service,
  writer: BackupWriter,
  copied: Set<number>,
): Promise<void> {
  const { client, call } = service;
  for await (const { id, incarnation } of client.groups.sealed(call)) {
    const name = `${id}@${incarnation}`;
    if (copied.has(incarnation) || !(await isReadable(service, name))) continue;
    await copyGroup(service, writer, { id, incarnation, name });
    copied.add(incarnation);
  }
}

/**
 * Reports whether the node has the sealed log, and prints a warning if not. A lost sealed log must not fail the whole
 * backup.
 */
async function isReadable({ client, call, screen }: Service, group: string): Promise<boolean> {
  const stats = await client.log
    .stats({ group }, { ...call, retry: false })
    .catch(ignoreCode('unknown-group'));
  if (stats === undefined)
    screen.printStderr(
      `${client.url} does not have the sealed log ${group}; it is not copied from there.`,
    );
  return stats !== undefined;
}

function ignoreCode(code: QuorateError['code']): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof QuorateError && error.code === code)) throw error;
  };
}

interface GroupToCopy extends GroupId {
  /** The group name to use in requests. Default: the group id. */
  readonly name?: string;
}

/** Copies a group, and retries if its log is trimmed during the copy. */
async function copyGroup(
  service: Service,
  writer: BackupWriter,
  group: GroupToCopy,
): Promise<void> {
  for (let tries = 1; !(await tryCopyGroup(service, writer, group)); tries += 1)
    if (tries === TRIES_MAX)
      throw new CommandError(
        EXIT.finding,
        `the log of ${group.id} is trimmed faster than it can be read; set a longer LOG_RETENTION`,
      );
}

/** Makes one attempt to copy the group. Returns false if the log was trimmed during the copy. */
async function tryCopyGroup(
  service: Service,
  writer: BackupWriter,
  group: GroupToCopy,
): Promise<boolean> {
  try {
    await copyOnce(service, writer, group);
    return true;
  } catch (error) {
    if (isTrimmed(error)) return false;
    throw error;
  }
}

/** Reports whether the error means that the entries or the snapshot being read have been deleted. */
function isTrimmed(error: unknown): boolean {
  return error instanceof QuorateError && ['compacted', 'not-found'].includes(error.code);
}

async function copyOnce(service: Service, writer: BackupWriter, group: GroupToCopy): Promise<void> {
  const { id, incarnation, name = id } = group;
  // Get the snapshot first, so that the last index read afterwards is never older than the snapshot.
  const { snapshot, after, parts } = await fetchLogStart(service, name);
  const { evidence, live } = await openNode(service, name, 'linearizable');
  const { last } = evidence;
  const { digest } = live;
  const header = { group: id, incarnation, after, last, digest, snapshot };
  const entries = entriesOf(service, evidence, after);
  await writer.group(header, { snapshot: parts, entries });
}

/** The start of a log: its snapshot, if any, and the index before its first entry. */
interface LogStart {
  /** The SHA-256 of the snapshot, or null if the log is untrimmed. */
  readonly snapshot: string | null;
  readonly after: number;
  readonly parts: AsyncIterable<Buffer>;
}

async function fetchLogStart(service: Service, id: string): Promise<LogStart> {
  const { evidence } = await openNode(service, id);
  if (evidence.first === 1) return { snapshot: null, after: 0, parts: NO_PARTS };
  const first = await snapshotPart(service, id, { offset: 0 });
  return {
    snapshot: first.sha256,
    after: first.index,
    parts: snapshotParts(service, id, first),
  };
}

const NO_PARTS: AsyncIterable<Buffer> = {
  [Symbol.asyncIterator]: () => ({
    next: () => Promise.resolve({ done: true, value: undefined }),
  }),
};

async function* entriesOf(
  { screen }: Pick<Service, 'screen'>,
  evidence: Records,
  after: number,
): AsyncGenerator<readonly AuditEntry[]> {
  const { group, last: to } = evidence;
  const course = createProgress(screen, { what: `copying ${group.id}`, from: after, to });
  try {
    let index = after;
    for await (const part of evidence.read(after + 1)) {
      yield part.map(requireIntact);
      index += part.length;
      course.at(index);
    }
  } finally {
    course.end();
  }
}

interface SnapshotPart {
  readonly index: number;
  /** The total size of the snapshot content. */
  readonly bytes: number;
  readonly sha256: string;
  readonly content: Buffer;
}

const SHA_AT = 16;
const CONTENT_AT = SHA_AT + 32;

/** Fetches one part of a snapshot. `api/admin/snapshot.ts` describes the format. */
async function snapshotPart(
  { client, call }: Service,
  group: string,
  part: { readonly index?: number; readonly offset: number },
): Promise<SnapshotPart> {
  const answer = await client.log.snapshot(group, part, call);
  return {
    index: readUint64(answer, 0),
    bytes: readUint64(answer, 8),
    sha256: answer.subarray(SHA_AT, CONTENT_AT).toString('hex'),
    content: answer.subarray(CONTENT_AT),
  };
}

async function* snapshotParts(
  service: Service,
  group: string,
  first: SnapshotPart,
): AsyncGenerator<Buffer> {
  const { index, bytes } = first;
  yield first.content;
  for (let offset = first.content.length; offset < bytes;) {
    const { content } = await snapshotPart(service, group, { index, offset });
    yield content;
    offset += content.length;
  }
}

export function requireIntact(sighting: AuditRecord): AuditEntry {
  if (sighting.kind === 'entry') return sighting;
  const { index, reason } = sighting;
  throw new CommandError(
    EXIT.corrupt,
    `entry ${index} is damaged at this node: ${reason}; name another node with --url`,
  );
}

/**
 * Checks that the backup contains every live group.
 * @throws CommandError if it lacks a group that only other nodes store.
 */
function assertComplete({ main, sections }: VerifiedBackup): void {
  const copied = new Set(sections.map(({ header: { incarnation } }) => incarnation));
  const missing = liveGroups(main).filter(({ incarnation }) => !copied.has(incarnation));
  const [one] = missing;
  if (one === undefined) return;
  const names = missing.slice(0, 5).map(({ id }) => id);
  throw new CommandError(
    EXIT.finding,
    `the nodes that were asked do not have ${names.join(', ')}; name ${one.voters.join(' or ')} with another --url, too`,
  );
}

function summaryOf({ header, sections }: VerifiedBackup) {
  return { ...header, last: sections[0].header.last, groups: sections.length };
}
