/**
 * `quorate restore` creates a new cluster from a backup file.
 *
 * ```
 *  snapshot, if the log was trimmed ─▶ entries, unchanged ─▶ begin_history, which invalidates old cursors and tokens
 * ```
 *
 * The new directory gets a new cluster id, so that no node of the old cluster joins it by mistake.
 */
import { randomUUID } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { encodeCommand } from '../../log/format/command.ts';
import { contentsOf } from '../../log/store/directory.ts';
import { stampFrame, timestampOf } from '../../log/format/frame.ts';
import type { GroupId } from '../../log/format/group.ts';
import type { HardState } from '../../log/store/hard-state.ts';
import { Log } from '../../log/log.ts';
import { recordLocation } from '../../log/recovery/copy-detector.ts';
import { realClock } from '../../base/real-clock.ts';
import { VERSION } from '../../base/version.ts';
import type { AuditSnapshot } from '../../projections/history/audit-source.ts';
import {
  baseHistory,
  historyFrames,
  deriveGroupHistory,
  HISTORIES_SINCE,
} from '../../projections/state-machine/histories.ts';
import { RULES_VERSION } from '../../projections/state-machine/rules.ts';
import { sealedLog } from '../../projections/groups/sealed-logs.ts';
import { readManifest } from '../../projections/state-machine/snapshot.ts';
import { CLOSED } from '../../protocols/hosting/sealed-log.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import type { Invocation, Screen } from '../terminal/screen.ts';
import { formatNumber } from '../terminal/layout.ts';
import { createProgress } from '../terminal/progress.ts';
import type { Report } from '../terminal/report.ts';
import { ownCommand, shellQuote } from '../terminal/this-command.ts';
import { requireIntact } from './backup.ts';
import { wrapDiskError } from './disk-error.ts';
import {
  liveGroups,
  type VerifiedBackup,
  type VerifiedSection,
  withVerifiedBackup,
} from './verified-backup.ts';

export interface RestoreOptions {
  readonly dataDir: string;
  readonly nodeId: string;
}

interface NewStore extends RestoreOptions {
  /** Default: a random id. */
  readonly clusterId?: string;
}

export async function restore(
  invocation: Invocation,
  options: RestoreOptions,
  path: string,
): Promise<Report> {
  const { env, screen } = invocation;
  const { dataDir, nodeId } = options;
  await assertEmpty(dataDir);
  const data = await withVerifiedBackup({ path, screen }, (backup) =>
    restoreOrCleanUp(backup, options, screen),
  );
  const lines = [
    `${dataDir} holds main up to entry ${formatNumber(data.last)}, as the cluster ${data.cluster_id}`,
    ...unhostedLines(data.unhosted, nodeId),
    ...startLines(env, options),
  ];
  return { exit: EXIT.fine, data, lines };
}

/** Returns the commands that start a restored directory. */
export function startLines(
  env: Invocation['env'],
  { dataDir, nodeId }: RestoreOptions,
): readonly string[] {
  const start = `${ownCommand(env)} start --data-dir ${shellQuote(dataDir)} --node-id ${shellQuote(nodeId)}`;
  return [
    `start it alone:                     ${start}`,
    `or as the first node of a cluster:  ${start} --peers ${shellQuote(nodeId)}@HOST,NODE-2@HOST,NODE-3@HOST`,
  ];
}

function unhostedLines(unhosted: readonly string[], nodeId: string): readonly string[] {
  if (unhosted.length === 0) return [];
  const names = unhosted.slice(0, 5).join(', ');
  return [
    `${nodeId} has no vote in ${names}: nobody can use such groups before one of their nodes is restored`,
  ];
}

export async function assertEmpty(directory: string): Promise<void> {
  const names = await contentsOf(directory).catch(() => []);
  if (names.length === 0) return;
  throw new CommandError(EXIT.usage, `${directory} is not empty; name a new directory`);
}

/** Writes the backup to the data directory. On error, removes everything that it has written. */
export async function restoreOrCleanUp(backup: VerifiedBackup, target: NewStore, screen: Screen) {
  const { dataDir } = target;
  try {
    return await writeStore(backup, target, screen);
  } catch (error) {
    for (const name of await contentsOf(dataDir).catch(() => []))
      await rm(join(dataDir, name), { recursive: true, force: true });
    throw wrapDiskError(dataDir, error);
  }
}

async function writeStore(
  backup: VerifiedBackup,
  { dataDir: directory, nodeId, clusterId }: NewStore,
  screen: Screen,
) {
  const faults: Error[] = [];
  const log = await Log.open({
    directory,
    nodeId,
    clusterId,
    isNewCluster: true,
    drawId: randomUUID,
    clock: realClock,
    onPoison: (fault) => faults.push(fault),
  });
  const history = randomUUID();
  let last_at: number;
  try {
    last_at = await writeAll(backup, history, { log, nodeId, screen });
    // The restore has begun a new history. Record the store's location, so that the first start does not begin another.
    await recordLocation({ directory, storeId: log.identity.storeId });
  } finally {
    await log.close();
  }
  for (const fault of faults) throw fault;
  const [main] = backup.sections;
  const { clusterId: cluster_id } = log.identity;
  const unhosted = unhostedBy(nodeId, backup);
  return { directory, last: main.header.last, last_at, cluster_id, history, unhosted };
}

/** Writes all groups. Returns the log time of the last entry that `main` had. */
async function writeAll(
  backup: VerifiedBackup,
  history: string,
  to: Omit<GroupRestorerOptions, 'section'>,
): Promise<number> {
  const restoreGroup = (section: VerifiedSection): Promise<number> =>
    new GroupRestorer({ ...to, section }).run(planHistory(backup, section, history));
  const [main, ...others] = backup.sections;
  const at = await restoreGroup(main);
  for (const section of others) await restoreGroup(section);
  return at;
}

function unhostedBy(nodeId: string, { main }: VerifiedBackup): readonly string[] {
  return liveGroups(main).flatMap(({ id, voters }) => (voters.includes(nodeId) ? [] : [id]));
}

/** The actor of the entries that a restore appends. */
const ACTOR = 'restore';

type HistoryPlan = Parameters<typeof historyFrames>[0];

/**
 * Returns the new history for a group, or undefined for a sealed log, which takes no more entries. The rules version
 * may be raised, because a new cluster is never downgraded to an older release.
 */
function planHistory(
  { header, main }: VerifiedBackup,
  { evidence: { group }, rules }: VerifiedSection,
  ofMain: string,
): HistoryPlan {
  if (sealedLog(main, group) !== undefined) return undefined;
  return {
    history: deriveGroupHistory(ofMain, group),
    base: baseHistory(header.cluster_id, group),
    raisesRules: rules < HISTORIES_SINCE,
  };
}

interface GroupRestorerOptions {
  readonly log: Log;
  readonly nodeId: string;
  readonly screen: Screen;
  readonly section: VerifiedSection;
}

class GroupRestorer {
  readonly #options: GroupRestorerOptions;
  readonly #group: GroupId;
  /** Log time of the newest entry so far. */
  #at = 0;

  constructor(options: GroupRestorerOptions) {
    this.#options = options;
    this.#group = options.section.evidence.group;
  }

  /** Returns the log time of the last entry in the backup. */
  async run(wanted: HistoryPlan): Promise<number> {
    const { log, section } = this.#options;
    const [snapshot] = section.evidence.snapshots;
    if (snapshot !== undefined) await this.#beginAfter(snapshot);
    await this.#entries();
    if (wanted !== undefined) await this.#beginHistory(wanted);
    const { lastTerm: term } = log.bounds(this.#group);
    const vote = wanted === undefined ? CLOSED : '';
    await log.saveHardState(this.#group, { ...this.#onlyMember(term), vote });
    return this.#at;
  }

  /**
   * Restores the snapshot. The log's start is written first, because a finished snapshot must never be ahead of its
   * log.
   */
  async #beginAfter(snapshot: AuditSnapshot): Promise<void> {
    const { log } = this.#options;
    const { index } = snapshot;
    const { position } = await manifestIn(snapshot.content());
    const { term, at } = position;
    this.#at = at;
    await log.startAfter(this.#group, { index, term }, this.#onlyMember(term));
    const writer = await log.snapshots(this.#group).write(index);
    for await (const slice of snapshot.content()) await writer.write(slice);
    await writer.finish();
  }

  async #entries(): Promise<void> {
    const { log, screen, section } = this.#options;
    const { after, last } = section.header;
    const course = createProgress(screen, {
      what: `restoring ${this.#group.id}`,
      from: after,
      to: last,
    });
    try {
      for await (const part of section.evidence.read(after + 1)) {
        const frames = part.map(requireIntact).map(({ frame }) => frame);
        await log.appendAll(this.#group, frames, 'control');
        this.#at = Math.max(this.#at, ...frames.map(timestampOf));
        course.at(part.at(-1)?.index ?? after);
      }
    } finally {
      course.end();
    }
  }

  async #beginHistory(wanted: HistoryPlan): Promise<void> {
    const { log } = this.#options;
    const { last, lastTerm } = log.bounds(this.#group);
    const at = Math.max(this.#at, realClock.now());
    const frames = [...historyFrames(wanted, last, ACTOR), ...this.#rulesFrames()];
    for (const [place, frame] of frames.entries())
      stampFrame(frame, { term: Math.max(1, lastTerm), index: last + 1 + place, at });
    await log.appendAll(this.#group, frames, 'control');
  }

  /**
   * Returns the frames that raise `main` to the newest rules version, as for any new cluster. Other groups follow
   * `main` automatically.
   */
  #rulesFrames(): readonly Buffer[] {
    if (this.#group.incarnation !== 0) return [];
    // The frames of the new history have already raised the version to at least 2.
    const inForce = Math.max(2, this.#options.section.rules);
    return Array.from({ length: RULES_VERSION - inForce }, (_, at) =>
      encodeCommand({
        type: 'raise_rules_version',
        data: { version: inForce + 1 + at, build: VERSION },
        actor: ACTOR,
      }),
    );
  }

  /**
   * Returns a hard state with this store as the only voter. The log still lists the old members, but this store is not
   * one of them. It leads alone until other nodes join.
   */
  #onlyMember(term: number): HardState {
    const { log, nodeId: id } = this.#options;
    const voters = [{ id, store: log.identity.storeId, addresses: [] }];
    const members = [{ index: 0, configuration: { voters, outgoing: [], learners: [] } }];
    return { term, vote: '', commit: 0, members };
  }
}

/** Parses the manifest of a snapshot, reading only as much content as needed. */
async function manifestIn(content: AsyncIterable<Uint8Array>): ReturnType<typeof readManifest> {
  const pieces = content[Symbol.asyncIterator]();
  let held = Buffer.alloc(0);
  try {
    return await readManifest(async (offset, length) => {
      while (held.length < offset + length) {
        const next = await pieces.next();
        if (next.done === true) break;
        held = Buffer.concat([held, next.value]);
      }
      return held.subarray(offset, offset + length);
    });
  } finally {
    await pieces.return?.();
  }
}
