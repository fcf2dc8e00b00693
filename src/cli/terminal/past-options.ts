/** Declares `--at` and `--data-dir` for the commands that read tables. */
import { type Command, Option } from 'commander';
import { parsePastTime } from './time-argument.ts';

/** An earlier state, by the index of its last entry or by a time in ms since the epoch. */
export type Instant =
  | { readonly index: number; readonly time?: undefined }
  | { readonly index?: undefined; readonly time: number };

export interface PastFlags {
  readonly at?: Instant;
  readonly dataDir?: string;
  readonly group?: string;
}

/** The families in which every command either writes or reads tables. */
const FAMILIES = /^(?:work|queues|locks|assignments|nodes|jobs|groups|training|webhooks)\b/;
/** These show what is in no table: the groups that a node has loaded, what happens next, and output. */
const LIVE: ReadonlySet<string> = new Set(['groups list', 'work wait', 'work logs']);

/** The forms that `parseInstant` accepts, for help texts. */
export const INSTANT_FORMS = 'an index, or a time like 2h (ago), 03:00 or 2030-01-31T08:00Z';

/** A number of ten or more digits is a Unix time, because no log is that long. */
export function parseInstant(text: string): Instant {
  return /^\s*\d{1,9}\s*$/.test(text) ? { index: Number(text) } : { time: parsePastTime(text) };
}

export function dataDirOption(): Option {
  return new Option(
    '--data-dir <directory>',
    'read the data directory of a stopped node instead of asking a node',
  ).conflicts('url');
}

export function addPastOptions(command: Command): Command {
  if (!readsTables(command)) return command;
  return command
    .option('--at <when>', `show the state at ${INSTANT_FORMS}`, parseInstant)
    .addOption(dataDirOption());
}

/** Reports whether the user gave one of the options. */
export function wantsPast(command: Command): boolean {
  const { at, dataDir } = command.opts<PastFlags>();
  return readsTables(command) && (at ?? dataDir) !== undefined;
}

/** Commands that write have `--key`. */
function readsTables(command: Command): boolean {
  const name = fullName(command);
  const writes = command.options.some(({ long }) => long === '--key');
  return FAMILIES.test(name) && !LIVE.has(name) && !writes;
}

function fullName(command: Command): string {
  return command.parent === null ? '' : `${fullName(command.parent)} ${command.name()}`.trim();
}
