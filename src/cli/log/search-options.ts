/** The options by which `log dump`, `log export` and `log follow` search. */
import { type Command, InvalidArgumentError } from 'commander';
import { parseSubjects, type Subject, SUBJECT_KINDS, SUBJECT_SYNTAX } from '../../base/subject.ts';
import type { EntryFilter } from '../../client/client.ts';
import { parseNames } from '../terminal/arguments.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import { parsePastTime } from '../terminal/time-argument.ts';

export interface SearchFlags {
  /** Names of facts, with `*` as a wildcard. */
  readonly fact?: readonly string[] | undefined;
  readonly subject?: readonly Subject[] | undefined;
  readonly actor?: string | undefined;
  /** In ms since the epoch, like `until`. Both are inclusive. */
  readonly since?: number | undefined;
  readonly until?: number | undefined;
}

export function addSearchOptions(command: Command): Command {
  return command
    .option(
      '--fact <list>',
      'only entries with one of these facts, such as work_failed; * matches anything',
      parseNames,
    )
    .option(
      '--subject <list>',
      `only entries about these, each as kind:id; kinds: ${SUBJECT_KINDS.join(', ')}`,
      readSubjects,
    )
    .option('--actor <name>', 'only entries of this caller')
    .option(
      '--since <time>',
      'only entries from this time on: 2h (ago), 03:00, 2030-01-31T08:00Z',
      parsePastTime,
    )
    .option('--until <time>', 'only entries up to this time', parsePastTime);
}

function readSubjects(text: string): readonly Subject[] {
  const subjects = parseSubjects(text);
  if (subjects !== undefined) return subjects;
  throw new InvalidArgumentError(`write ${SUBJECT_SYNTAX}.`);
}

export function entryFilterOf({ fact, subject, actor, since }: SearchFlags): EntryFilter {
  // The node checks the names.
  return { facts: fact as EntryFilter['facts'], subject, actor, since };
}

export function isSearch({ fact, subject, actor, since, until }: SearchFlags): boolean {
  return [fact, subject, actor, since, until].some((value) => value !== undefined);
}

/** @throws CommandError if no time is between `--since` and `--until`. */
export function assertTimeOrder({ since = 0, until = Infinity }: SearchFlags): void {
  if (since <= until) return;
  const [from, to] = [since, until].map((time) => new Date(time).toISOString());
  throw new CommandError(
    EXIT.usage,
    `--since (${from}) is after --until (${to}); swap them, or add a date`,
  );
}
