/** Verifies a backup file by replaying it. Each group must produce the digest that its node reported. */
import { type GroupRow, GROUPS } from '../../projections/groups/group-table.ts';
import type { AuditSource } from '../../projections/history/audit-source.ts';
import { replay, type ReplayResult, type ReplayStop } from '../../projections/history/replay.ts';
import type { ReadonlyTables } from '../../projections/state-machine/projection.ts';
import { rulesInForce } from '../../projections/state-machine/rules.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import { createProgress } from '../terminal/progress.ts';
import type { Screen } from '../terminal/screen.ts';
import { type Backup, type Header, MAIN, openBackup, type Section } from './backup-file.ts';

export interface VerifiedBackup {
  readonly header: Header;
  /** The section of each group, `main` first. */
  readonly sections: readonly [VerifiedSection, ...VerifiedSection[]];
  /** The tables of `main` after its last entry. */
  readonly main: ReadonlyTables;
}

export interface VerifiedSection extends Section {
  /**
   * The rules version after the group's last entry. The tables are not kept, because those of thousands of groups would
   * not fit in memory.
   */
  readonly rules: number;
}

interface VerifyOptions {
  readonly path: string;
  readonly screen: Screen;
}

/**
 * Opens and verifies a backup, passes it to `use`, and closes it.
 * @throws CommandError if the file is damaged or is not a backup.
 */
export async function withVerifiedBackup<Result>(
  verifying: VerifyOptions,
  use: (backup: VerifiedBackup) => Promise<Result>,
): Promise<Result> {
  const backup = await openBackup(verifying.path);
  try {
    return await use(await verifyBackup(verifying, backup));
  } finally {
    await backup.close();
  }
}

async function verifyBackup(verifying: VerifyOptions, backup: Backup): Promise<VerifiedBackup> {
  const [first, ...others] = backup.sections;
  if (first === undefined) throw truncatedError(verifying, undefined);
  const main = await replaySection(verifying, first);
  const sections: [VerifiedSection, ...VerifiedSection[]] = [
    { ...first, rules: rulesInForce(main) },
  ];
  for (const section of others)
    sections.push({ ...section, rules: rulesInForce(await replaySection(verifying, section)) });
  if (backup.isWhole) return { header: backup.header, sections, main };
  throw truncatedError(verifying, sections.at(-1));
}

function truncatedError({ path }: VerifyOptions, newest: Section | undefined): CommandError {
  const last = newest?.header.last ?? 0;
  return new CommandError(
    EXIT.corrupt,
    `${path} is damaged after entry ${last}: its end is missing; copy it again, or use another backup`,
  );
}

async function replaySection(
  { path, screen }: VerifyOptions,
  { header, evidence }: Section,
): Promise<ReadonlyTables> {
  const { group, last: until } = header;
  const replayed = await replayWithProgress(screen, evidence);
  const { index, state, stop } = replayed;
  if (index === until && state.digest === header.digest) return replayed.tables;
  const place = group === MAIN.id ? '' : ` of ${group}`;
  throw new CommandError(
    EXIT.corrupt,
    `${path} is damaged after entry ${index}${place}${formatStop(stop)}; use another backup`,
  );
}

/** Returns the groups that were live when `main` was copied. */
export function liveGroups(main: ReadonlyTables): readonly GroupRow[] {
  return [...main.of(GROUPS).select('by_state', ['founded'])];
}

/** Replays a log to its end, from its snapshot if it has one. */
export function replayWithProgress(screen: Screen, evidence: AuditSource): Promise<ReplayResult> {
  const { group, first, last: until } = evidence;
  const course = createProgress(screen, {
    what: `verifying ${group.id}`,
    from: first - 1,
    to: until,
  });
  const [start] = evidence.snapshots;
  const progress = (index: number): void => course.at(index);
  const options = { start, until, redecide: false, checkpoints: new Set<number>(), progress };
  return replay(evidence, options).finally(() => course.end());
}

function formatStop(stop: ReplayStop | undefined): string {
  return stop?.kind === 'broken' ? `: ${stop.problem}` : '';
}
