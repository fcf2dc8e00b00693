/** `quorate log repair` copies all verifiable data to a new directory. The old directory is only read. */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { REPAIR_FILE, repairLog, type RepairRecord } from '../../log/offline/repair.ts';
import { EXIT } from '../terminal/exit.ts';
import type { Invocation } from '../terminal/screen.ts';
import { formatColumns } from '../terminal/layout.ts';
import { isNodeRunning } from '../terminal/node-liveness.ts';
import type { Report } from '../terminal/report.ts';
import { assertLog } from './sources/offline.ts';
import { removeOnExit } from './sources/remove-on-exit.ts';
import { ownCommand, shellQuote } from '../terminal/this-command.ts';

export interface RepairCommandOptions {
  readonly dataDir: string;
  /** The target directory. */
  readonly to: string;
}

export async function logRepair(
  invocation: Invocation,
  { dataDir: directory, to: target }: RepairCommandOptions,
): Promise<Report> {
  assertLog(directory);
  const now = Date.now();
  const record = await repairLog({
    directory,
    target,
    drawId: randomUUID,
    now,
    isRunning: isNodeRunning,
    leaving: removeOnExit,
  });
  const exit = hasLosses(record) ? EXIT.finding : EXIT.fine;
  return { exit, data: { target, ...record }, lines: linesOf(invocation, record, target) };
}

/** Reports whether the repair dropped any data. */
function hasLosses({ groups, ...record }: RepairRecord): boolean {
  return findingsIn(record).length > 0 || groups.some(({ left_out }) => left_out !== undefined);
}

/** Returns the losses that cannot be attributed to a remaining group. */
function findingsIn({
  keys_left_out: keys,
  newest_left_out: newest,
}: Pick<RepairRecord, 'keys_left_out' | 'newest_left_out'>): readonly string[] {
  return newest === null ? keys : [...keys, newest];
}

function linesOf(
  { screen, env }: Invocation,
  { groups, source, ...record }: RepairRecord,
  target: string,
): readonly string[] {
  const head = ['GROUP', 'KEPT', 'LEFT OUT'].map((title) => screen.paint('dim', title));
  const rows = groups.map(({ group, first, last, left_out }) => [
    group.id,
    last < first ? 'nothing' : `${first} to ${last}`,
    left_out === undefined ? '-' : `from ${left_out.from}: ${left_out.reason}`,
  ]);
  return [
    ...formatColumns([head, ...rows]),
    ...findingsIn(record).map((finding) => `left out: ${finding}`),
    '',
    `${target} holds everything intact; ${join(target, REPAIR_FILE)} lists what was left out, and why`,
    `${source} was not changed; keep it until you have checked that nothing is missing`,
    `next: ${ownCommand(env)} log verify --data-dir ${shellQuote(target)}`,
  ];
}
