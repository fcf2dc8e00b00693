/** Declares and implements `quorate why`, which prints the story of a subject, oldest step first. */
import { type Command, InvalidArgumentError } from 'commander';
import { parseSubjectKind, SUBJECT_KINDS, type SubjectKind } from '../../base/subject.ts';
import { StepList } from '../../projections/why/step-list.ts';
import type { Story } from '../../projections/why/story.ts';
import { type Service, setServiceAction } from '../terminal/connection.ts';
import { type ExitCallback, formatExamples } from '../terminal/declare.ts';
import { EXIT } from '../terminal/exit.ts';
import { addListOptions, listCall, type ListFlags } from '../terminal/listing.ts';
import { createProgress } from '../terminal/progress.ts';
import type { Report } from '../terminal/report.ts';
import type { Invocation } from '../terminal/screen.ts';
import { parsePastTime } from '../terminal/time-argument.ts';
import { formatStory } from './story-lines.ts';

interface WhyFlags extends ListFlags {
  readonly group?: string | undefined;
  readonly since?: number;
  readonly until?: number;
}

/** The number of further pages that are fetched once there are steps to show. A page takes about a second at most. */
const PAGES_AFTER_STEPS = 10;

function parseKind(word: string): SubjectKind {
  const kind = parseSubjectKind(word) ?? parseSubjectKind(word.replace(/s$/, ''));
  if (kind === undefined)
    throw new InvalidArgumentError(`write one of ${SUBJECT_KINDS.join(', ')}.`);
  return kind;
}

export function addWhyCommand(program: Command, invocation: Invocation, ends: ExitCallback): void {
  const command = addListOptions(program.command('why'))
    .argument(
      '<kind>',
      'work, lock, job, assignment, machine, queue, or another kind of subject',
      parseKind,
    )
    .argument('<id>', 'its id or name')
    .option(
      '--since <time>',
      'only steps from this time on, like 12h or "yesterday 22:00"',
      parsePastTime,
    )
    .option('--until <time>', 'only steps up to this time, like 03:00', parsePastTime)
    .option('--group <name>', 'read the log of this group, such as job/7; by default main')
    .addHelpText(
      'after',
      formatExamples(
        'quorate why work w1',
        'quorate why machine gpu-4 --since 12h',
        'quorate why lock nightly --until 03:00 --limit 5',
      ),
    );
  setServiceAction(command, { invocation, ends }, why);
}

async function why(
  service: Service,
  flags: WhyFlags,
  kind: SubjectKind,
  id: string,
): Promise<Report> {
  const story = await fetchStory(service, flags, { kind, id });
  const { continued_in: group } = story;
  const stories =
    group === undefined ? [story] : [story, await fetchStory(service, { ...flags, group }, story)];
  const isKnown = stories.some(({ items, state }) => items.length > 0 || state !== null);
  const isRanged = (flags.since ?? flags.until) !== undefined;
  return {
    exit: isKnown ? EXIT.fine : EXIT.finding,
    data: { ...story, continuation: stories[1] },
    rows: stories.flatMap((one) =>
      one.items.toReversed().map((step) => ({ group: one.group, ...step })),
    ),
    lines: stories.flatMap((one) => ['', ...formatStory(service.screen, one, isRanged)]).slice(1),
  };
}

/** Fetches pages until `limit` steps are found, and joins the runs that a page boundary has split. */
async function fetchStory(
  service: Service,
  flags: WhyFlags,
  { kind, id }: Pick<Story, 'kind' | 'id'>,
): Promise<Story> {
  const { group, since, until } = flags;
  const steps = new StepList();
  const fetchPage = async (cursor: string | undefined): Promise<Story> => {
    const options = {
      ...listCall(service, { ...flags, limit: flags.limit - steps.length }),
      cursor,
    };
    const page = await service.client.why(kind, id, { group, since, until }, options);
    for (const step of page.items) steps.add(step);
    return page;
  };
  let page = await fetchPage(undefined);
  const start = page.searched_to;
  const progress = createProgress(service.screen, { what: 'searching', from: 0, to: start });
  try {
    for (
      let left = PAGES_AFTER_STEPS;
      hasMore(page, left, flags.limit - steps.length);
      left -= Math.sign(steps.length)
    ) {
      page = await fetchPage(String(page.cursor));
      progress.at(start - page.searched_to);
    }
  } finally {
    progress.end();
  }
  return { ...page, items: steps.toArray() };
}

function hasMore({ cursor }: Story, pagesLeft: number, stepsLeft: number): boolean {
  return cursor !== null && pagesLeft > 0 && stepsLeft > 0;
}
