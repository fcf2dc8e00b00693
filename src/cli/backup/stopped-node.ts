/**
 * Reads the directory of a stopped node as a verified backup. The directory is read through a clone and never changes.
 *
 * Each log is taken up to its last entry. The node cannot tell which of its newest entries were committed, and any of
 * them may have been acknowledged by the other nodes.
 */
import type { AuditRecord } from '../../log/format/audit-record.ts';
import type { GroupId } from '../../log/format/group.ts';
import { isDamage } from '../../log/format/log-error.ts';
import type { Archive } from '../../log/offline/archive.ts';
import { cloneStopped } from '../../log/offline/clone.ts';
import type { Identity } from '../../log/store/identity.ts';
import { SEALED_LOGS } from '../../projections/groups/sealed-logs.ts';
import type { AuditSnapshot } from '../../projections/history/audit-source.ts';
import type { ReadonlyTables } from '../../projections/state-machine/projection.ts';
import { rulesInForce } from '../../projections/state-machine/rules.ts';
import { projectionsOf } from '../../projections/registry.ts';
import { assertLog, readableArchive, readVerifiedContent } from '../log/sources/offline.ts';
import { removeOnExit } from '../log/sources/remove-on-exit.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import { isNodeRunning } from '../terminal/node-liveness.ts';
import type { Screen } from '../terminal/screen.ts';
import { MAIN } from './backup-file.ts';
import {
  liveGroups,
  replayWithProgress,
  type VerifiedBackup,
  type VerifiedSection,
} from './verified-backup.ts';

export interface StoppedNode extends VerifiedBackup {
  readonly nodeId: string;
  /** The live and sealed groups that `main` lists, but whose logs the directory lacks. */
  readonly missing: { readonly live: readonly string[]; readonly sealed: readonly string[] };
  /** Damage to the store that left its logs readable. The newest entries may have been lost to it. */
  readonly defects: readonly string[];
}

interface Source {
  readonly directory: string;
  readonly screen: Screen;
}

/**
 * Verifies the logs in a directory and passes them to `use`.
 * @throws LogError `in-use` if the node runs, or CommandError if a log cannot be replayed to its end.
 */
export async function withStoppedNode<Result>(
  source: Source,
  use: (node: StoppedNode) => Promise<Result>,
): Promise<Result> {
  assertLog(source.directory);
  const clone = await cloneStopped(source.directory, isNodeRunning, removeOnExit);
  try {
    const archive = await readableArchive(clone.directory);
    try {
      return await use(await new StoppedNodeReader(source, archive).read());
    } finally {
      await archive.close();
    }
  } finally {
    await clone.dispose();
  }
}

interface ReplayedLog {
  readonly section: VerifiedSection;
  readonly tables: ReadonlyTables;
}

const REPAIR =
  'use the directory of another node, or save what is intact with `quorate log repair`';

class StoppedNodeReader {
  readonly #source: Source;
  readonly #archive: Archive;

  constructor(source: Source, archive: Archive) {
    this.#source = source;
    this.#archive = archive;
  }

  async read(): Promise<StoppedNode> {
    const { clusterId, nodeId } = this.#identity();
    const { section, tables: main } = await this.#replay(MAIN);
    const sections: [VerifiedSection, ...VerifiedSection[]] = [section];
    const [live, sealed] = [liveGroups(main), [...main.of(SEALED_LOGS).rows()]];
    // A group that this node had not opened yet is taken with an empty log.
    const held = new Set<GroupId>([
      ...live.filter(({ voters }) => voters.includes(nodeId)),
      ...sealed.filter((row) => this.#archive.bounds(row).last >= row.sealed_index),
    ]);
    for (const { id, incarnation } of held)
      sections.push((await this.#replay({ id, incarnation })).section);
    const lacking = (groups: readonly GroupId[]): readonly string[] =>
      groups.filter((group) => !held.has(group)).map(({ id }) => id);
    return {
      header: { cluster_id: clusterId, created_at: new Date().toISOString() },
      nodeId,
      sections,
      main,
      missing: { live: lacking(live), sealed: lacking(sealed) },
      defects: this.#archive.faults.map(({ where, reason }) => `${where}: ${reason}`),
    };
  }

  #identity(): Identity {
    const { directory } = this.#source;
    const { identity } = this.#archive;
    if (identity === undefined)
      throw new CommandError(EXIT.corrupt, `${directory} has lost its identity; ${REPAIR}`);
    if (this.#archive.bounds(MAIN).last > 0) return identity;
    throw new CommandError(
      EXIT.usage,
      `${directory} has no entries; name the directory of a node that was a member`,
    );
  }

  /** Replays the whole log. If it is trimmed or damaged, begins at the newest snapshot that leads to its end. */
  async #replay(group: GroupId): Promise<ReplayedLog> {
    let problem = 'it is trimmed, and no snapshot precedes it';
    for (const start of await this.#starts(group)) {
      const replayed = await this.#replayFrom(group, start).catch(describeDamage);
      if (typeof replayed !== 'string') return replayed;
      problem = replayed;
    }
    throw new CommandError(
      EXIT.corrupt,
      `the log of ${group.id} in ${this.#source.directory} is damaged: ${problem}; ${REPAIR}`,
    );
  }

  async #starts(group: GroupId): Promise<readonly (AuditSnapshot | undefined)[]> {
    const { first, last } = this.#archive.bounds(group);
    const store = this.#archive.snapshots(group);
    const snapshots = (await store.settleHeld(first - 1))
      .filter(({ index }) => index >= first - 1 && index <= last)
      .map(({ index, path: where }) => ({
        index,
        where,
        content: () => readVerifiedContent(store, index),
      }));
    return first === 1 ? [undefined, ...snapshots] : snapshots;
  }

  /** Returns the replayed log, or the reason why the replay ended early. */
  async #replayFrom(group: GroupId, start?: AuditSnapshot): Promise<ReplayedLog | string> {
    const snapshots = start === undefined ? [] : [start];
    const [after = 0] = snapshots.map(({ index }) => index);
    const { last } = this.#archive.bounds(group);
    const evidence = {
      group,
      projections: projectionsOf(group.id),
      first: after + 1,
      last,
      read: (from: number) => withoutRecordDamage(this.#archive.read(group, from)),
      snapshots,
    };
    const { index, state, tables } = await replayWithProgress(this.#source.screen, evidence);
    if (index < last) return `entry ${index + 1} of ${last} cannot be replayed`;
    const snapshot = await this.#checksumOf(group, start);
    const { id, incarnation } = group;
    const header = { group: id, incarnation, after, last, digest: state.digest, snapshot };
    return { section: { header, evidence, rules: rulesInForce(tables) }, tables };
  }

  async #checksumOf(group: GroupId, snapshot?: AuditSnapshot): Promise<string | null> {
    if (snapshot === undefined) return null;
    const reader = await this.#archive.snapshots(group).open(snapshot.index);
    await reader.close();
    return reader.digest.toString('hex');
  }
}

function describeDamage(error: unknown): string {
  if (isDamage(error)) return error.message;
  throw error;
}

/** Drops reports of damaged outcome pages and block checksums. The entries are intact, and can be decided again. */
async function* withoutRecordDamage(
  parts: AsyncIterable<readonly AuditRecord[]>,
): AsyncGenerator<readonly AuditRecord[]> {
  for await (const part of parts) {
    const records = part.filter((record) => record.kind === 'entry' || record.what === 'entry');
    if (records.length > 0) yield records;
  }
}

const NAMED_MAX = 10;

function formatNames(names: readonly string[]): string {
  const more = names.length > NAMED_MAX ? ` and ${names.length - NAMED_MAX} more` : '';
  return `${names.slice(0, NAMED_MAX).join(', ')}${more}`;
}

/** Returns one line for each kind of data that the directory is known to lack. */
export function describeGaps({ nodeId, missing, defects }: StoppedNode): readonly string[] {
  const gaps: readonly (readonly [readonly string[], string])[] = [
    [missing.live, `groups in which ${nodeId} had no vote`],
    [missing.sealed, `sealed logs that ${nodeId} had not copied`],
    [defects, 'the newest entries, if they were in a damaged part of the store'],
  ];
  return gaps
    .filter(([names]) => names.length > 0)
    .map(([names, what]) => `${what}: ${formatNames(names)}`);
}
