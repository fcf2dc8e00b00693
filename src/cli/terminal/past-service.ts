/** Points every read of a command at one earlier state, and tells the user which state that is. */
import { realClock } from '../../base/real-clock.ts';
import { awaitPast, pastQuery } from '../../client/connection/past.ts';
import type { Service } from './service.ts';
import type { OutputFlags } from './declare.ts';
import { formatRelativeTime, formatTime } from './layout.ts';
import type { PastFlags } from './past-options.ts';
import { withPastProgress } from './past-progress.ts';
import { escapeControls } from '../../base/terminal-text.ts';

/**
 * Runs `work` with a service whose calls read the past, and whose `now` is the time of that state. Without `--at`, the
 * state is the last one of a stopped node.
 */
export async function inPast<Result>(
  service: Service,
  flags: PastFlags & OutputFlags,
  work: (service: Service) => Promise<Result>,
): Promise<Result> {
  const { index, now } = await withPastProgress(service.screen, (onProgress) =>
    locate({ ...service, call: { ...service.call, onProgress } }, flags),
  );
  announce(service, flags, { index, now });
  const at = flags.at?.time === undefined ? { at: index } : { atTime: now };
  return withPastProgress(service.screen, (onProgress) =>
    work({ ...service, now, call: { ...service.call, ...at, onProgress } }),
  );
}

interface Located {
  readonly index: number;
  readonly now: number;
}

/** Finds the index and the time by a small read that every token may make. The node then has the state at hand. */
async function locate({ client, call }: Service, { at, group }: PastFlags): Promise<Located> {
  const path = group === undefined ? '/v1/work' : '/v1/jobs';
  const query = { group, limit: 1, ...pastQuery(at?.index, at?.time) };
  const { headers } = await awaitPast(realClock, call, (hold, options) =>
    client.reply({ method: 'GET', path, query: { ...query, ...hold } }, options),
  );
  return { index: Number(headers.get('quorate-index')), now: Number(headers.get('quorate-at')) };
}

/** The notice is part of a table, so that it is not lost in a pipe or a paste. JSON stays as it is. */
function announce(
  { screen, now: present }: Service,
  { group = 'main', output }: PastFlags & OutputFlags,
  { index, now }: Located,
): void {
  const state = `As of entry ${index} of ${escapeControls(group)}`;
  const notice =
    now === 0
      ? `${state}, before anything happened.`
      : `${state}, ${formatTime(now)} (${formatRelativeTime(now, present)}). Times below count from then.`;
  if (output === 'table') screen.print(screen.paint('yellow', notice));
  else screen.printStderr(notice);
}
