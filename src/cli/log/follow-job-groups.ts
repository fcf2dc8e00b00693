/** `quorate log follow --group 'job/*'` prints the entries of all job groups. */
import { escapeControls } from '../../base/terminal-text.ts';
import type { GroupEnd } from '../../client/client.ts';
import { JOB_GROUPS } from '../../client/events/job-groups.ts';
import type { Service } from '../terminal/connection.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import { OutageNotes } from '../terminal/following.ts';
import { Bookmark, JOB_GROUPS_BOOKMARK } from './bookmark.ts';
import { type FollowOptions, printEntry } from './follow-options.ts';
import { entryFilterOf } from './search-options.ts';

export async function followJobGroups(
  { client, call, screen }: Service,
  options: FollowOptions,
  signal: AbortSignal,
): Promise<void> {
  assertNoSinglePosition(options);
  // Fail fast if no node is reachable.
  await client.log.stats({}, call);
  const bookmark = await Bookmark.open(JOB_GROUPS_BOOKMARK, options.bookmark);
  const notes = new OutageNotes(screen);
  const entries = client.subscribe({
    ...entryFilterOf(options),
    types: options.type,
    group: JOB_GROUPS,
    after: bookmark.position ?? (options.after as 0 | undefined),
    signal,
    onRetry: notes.onRetry,
    onPosition: (position) => {
      notes.served();
      return bookmark.move(position);
    },
    onCaughtUp: () => screen.printStderr('Caught up.'),
    onGroupEnd: (end) => screen.printStderr(describeEnd(end)),
  });
  try {
    await entries.begin();
    screen.printStderr('Following all job groups.');
    for await (const entry of entries) await printEntry(screen, options, entry, entry.group);
  } finally {
    await bookmark.save();
  }
}

function assertNoSinglePosition({ after = 0, history, until }: FollowOptions): void {
  if (after === 0 && [history, until].every((given) => given === undefined)) return;
  throw new CommandError(
    EXIT.usage,
    `--group '${JOB_GROUPS}' follows many logs, so it takes neither --history nor --until, and --after only with 0; resume with --bookmark`,
  );
}

function describeEnd({ group = 'A job group', reason }: GroupEnd): string {
  const name = escapeControls(group);
  return reason === 'sealed'
    ? `${name} is sealed.`
    : `${name} was ${reason}, with any entries that were not printed.`;
}
