/** Formats a story as a table, with notes on what it leaves out. */
import type { Story, StoryStep } from '../../projections/why/story.ts';
import { formatColumns, formatDuration, formatNumber, formatTime } from '../terminal/layout.ts';
import type { Screen } from '../terminal/screen.ts';
import { escapeControls } from '../../base/terminal-text.ts';

type Row = readonly string[];

/** @param isRanged whether the story was limited to a time */
export function formatStory(screen: Screen, story: Story, isRanged: boolean): readonly string[] {
  const steps = story.items.toReversed();
  const notes = (lines: readonly string[]): readonly string[] => lines.map(escapeControls);
  if (steps.length === 0)
    return notes([nothingNote(story, isRanged), ...startNotes(story), ...stateNotes(story)]);
  const head = [story.group === 'main' ? 'ENTRY' : story.group, 'TIME', 'ACTOR', 'WHAT HAPPENED'];
  const rows = steps.flatMap((step, at) => [
    ...reuseRows(step, steps.slice(0, at)),
    ...rowsOf(step),
  ]);
  return [
    ...notes(startNotes(story)),
    ...formatColumns(
      [head.map((title) => screen.paint('dim', title)), ...rows.map(notes)],
      ['right'],
    ),
    ...notes(stateNotes(story)),
  ];
}

function rowsOf(step: StoryStep): readonly Row[] {
  const { index, at, actor, text, end } = step;
  const row = [String(index), formatTime(at), actor ?? '-', text + runOf(step)];
  if (end === undefined) return [row];
  return [
    row,
    ['', '', '', `  after ${formatDuration(end.at - at)}, ${end.text} (entry ${end.index})`],
  ];
}

function runOf({ count, at, last_at, last_index }: StoryStep): string {
  if (count === 1) return '';
  return ` (${formatNumber(count)} times in ${formatDuration(last_at - at)}, up to entry ${last_index})`;
}

/** Marks an item that has the id of an earlier one. Finished items are dropped without an entry. */
function reuseRows({ kind, work_id }: StoryStep, earlier: readonly StoryStep[]): readonly Row[] {
  const isReused =
    kind === 'work_added' &&
    earlier.some((step) => step.work_id === work_id && step.kind !== 'refused');
  return isReused
    ? [['', '', '', `(that item was purged or dropped; a new one has the id ${work_id})`]]
    : [];
}

function nothingNote({ kind, id, group }: Story, isRanged: boolean): string {
  const lead = `the log of ${group} has nothing about the ${kind === 'work' ? 'item' : kind} "${id}"`;
  return isRanged
    ? `${lead} in that time`
    : `${lead}; check the kind and the id, or name another log with --group`;
}

function startNotes({ cursor, trimmed_before, items }: Story): readonly string[] {
  const oldest = items.at(-1);
  if (cursor !== null && oldest !== undefined)
    return [
      `There may be older steps; a higher --limit or --until ${formatTime(oldest.at)} shows them.`,
    ];
  return trimmed_before === null
    ? []
    : [`The entries before ${trimmed_before} were trimmed, so earlier steps are missing.`];
}

/** What a subject with steps but without a row has become. */
const GONE: Partial<Record<Story['kind'], string>> = {
  work: 'does not exist; finished items are dropped after a day, or sooner if there are many',
  lock: 'is free',
  assignment: 'does not exist; finished assignments are dropped after a while',
  machine: 'is not registered',
};

function stateNotes({ kind, id, state, items }: Story): readonly string[] {
  if (state !== null) return [`Now ${state}.`];
  const gone = GONE[kind];
  return gone === undefined || items.length === 0 ? [] : [`Now ${id} ${gone}.`];
}
