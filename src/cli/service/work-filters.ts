/** The options that select items, for `work list`, `work retry` and `work cancel`. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { findNearest } from '../../base/nearest.ts';
import {
  ENDED,
  expandStatuses,
  isStatusName,
  type Status,
  STATUS_NAMES,
  type StatusName,
} from '../../base/work-statuses.ts';
import type { WorkSelection } from '../../client/calls/work-bulk.ts';
import { parseNames } from '../terminal/arguments.ts';

export interface FilterFlags {
  readonly status?: readonly StatusName[];
  readonly exact?: true;
  readonly queue?: string;
  readonly type?: string;
  readonly holder?: string;
  readonly prefix?: string;
  readonly error?: string;
}

/** What people mean by these words. Short jobs, and the items of older workers, run while they are `claimed`. */
const MEANT: Readonly<Partial<Record<StatusName, StatusName>>> = {
  running: 'held',
  failed: 'failures',
};

export function addFilterOptions(command: Command): Command {
  const status = new Option(
    '--status <names>',
    'only items in these statuses; running includes claimed, and failed includes dead and timeout',
  );
  return command
    .addOption(status.choices(STATUS_NAMES).argParser(parseStatuses))
    .option('--exact', 'take running and failed in --status literally')
    .option('--queue <name>', 'only items of this queue')
    .option('--type <name>', 'only items of this type')
    .option(
      '--holder <node>',
      'only items that this node holds, or, with --status, that ended there',
    )
    .option('--prefix <start>', 'only items whose id begins like this')
    .option('--error <part>', 'only items whose error contains this text');
}

function parseStatuses(text: string): readonly StatusName[] {
  const words = parseNames(text);
  if (words.every(isStatusName)) return words;
  const meant = findNearest(String(words.find((word) => !isStatusName(word))), STATUS_NAMES);
  const hint = meant === undefined ? '' : `Did you mean ${meant}? `;
  throw new InvalidArgumentError(`${hint}Allowed choices are ${STATUS_NAMES.join(', ')}.`);
}

type Selection = WorkSelection & { readonly status: readonly Status[] | undefined };

/** @param isOfEnded whether the command applies only to items that have ended */
export function selectionOf(flags: FilterFlags, isOfEnded = false): Selection {
  const { queue, type: work_type, prefix, error, holder } = flags;
  const status = statusesOf(flags);
  const machine = isOfEnded || hasEnded(status) ? { claimed_by: holder } : { holder };
  return { status, queue, work_type, prefix, error, ...machine };
}

function hasEnded(statuses: readonly Status[] = []): boolean {
  return ENDED.some((status) => statuses.includes(status));
}

function statusesOf({ status, exact }: FilterFlags): readonly Status[] | undefined {
  const names = exact === true ? status : status?.map((name) => MEANT[name] ?? name);
  return names && expandStatuses(names);
}
