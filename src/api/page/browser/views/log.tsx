/** The log view, which shows new entries live and older entries page by page, each with its outcome. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { RaftStatus, Entry } from '../responses.ts';
import { withQuery } from '../api.ts';
import { usePolling } from '../hooks.ts';
import { type LogPage, useLiveLog } from '../live.ts';
import { PollView, Badge, Json, TextFilter, ErrorMessage } from '../components.tsx';
import { linkTo, type Route } from '../route.ts';
import { formatDateTime, formatTimeOfDay } from '../format.ts';

const PAGE_ENTRIES = 100;
/** Number of existing entries that the live view shows when it opens. */
const RECENT = 50;
const NEVER_MS = 3_600_000;

export function LogView({ route }: { readonly route: Route }): JSX.Element {
  const { type = '', after = '' } = Object.fromEntries(route.query);
  const go = (query: Readonly<Record<string, string>>): void => {
    location.hash = linkTo('log', '', { type, after, ...query });
  };
  return (
    <>
      <h1>Log</h1>
      <div class="filters">
        <TextFilter
          label="Types"
          value={type}
          example="*_work,*_lock"
          onChange={(value) => go({ type: value })}
        />
        <TextFilter
          label="From entry"
          value={entryAfter(after)}
          example="newest"
          onChange={(value) => go({ after: beforeEntry(value) })}
        />
      </div>
      {after === '' ? (
        <LiveEntries type={type} />
      ) : (
        <OlderEntries after={Number(after)} type={type} />
      )}
    </>
  );
}

function entryAfter(before: string): string {
  return before === '' ? '' : String(Number(before) + 1);
}

/**
 * Converts an entry index to the `after` parameter, which is the preceding index. Returns '' for invalid input, which
 * selects the live view.
 */
function beforeEntry(text: string): string {
  const index = Number(text);
  return text !== '' && Number.isSafeInteger(index) && index > 0 ? String(index - 1) : '';
}

export function LiveEntries({ type }: { readonly type: string }): JSX.Element {
  const start = usePolling<RaftStatus>('/v1/raft', NEVER_MS);
  const head = start.data?.applied_index;
  const after = head === undefined ? undefined : Math.max(0, head - RECENT);
  const { entries, error } = useLiveLog(after, type);
  return (
    <PollView of={start}>
      {() => (
        <>
          {error !== undefined && <ErrorMessage>{error}</ErrorMessage>}
          <Entries entries={entries} />
        </>
      )}
    </PollView>
  );
}

function OlderEntries({
  after,
  type,
}: {
  readonly after: number;
  readonly type: string;
}): JSX.Element {
  const answer = usePolling<LogPage>(withQuery('/v1/log', { after, type, limit: PAGE_ENTRIES }));
  const to = (index: number): string =>
    linkTo('log', '', { type, after: String(Math.max(0, index)) });
  return (
    <PollView of={answer}>
      {({ items, covered, head }) => (
        <>
          <Entries entries={items} />
          <nav class="pages" aria-label="Pages of the log">
            {after > 0 && <a href={to(after - PAGE_ENTRIES)}>Older</a>}
            {covered < head && <a href={to(covered)}>Newer</a>}
            <a href={linkTo('log', '', { type })}>Newest</a>
          </nav>
        </>
      )}
    </PollView>
  );
}

function Entries({ entries }: { readonly entries: readonly Entry[] }): JSX.Element {
  const [open, setOpen] = useState<number>();
  if (entries.length === 0) return <p class="empty">No entries match yet.</p>;
  return (
    <ol class="entries">
      {entries.map((entry) => (
        <li key={entry.index}>
          <button
            type="button"
            aria-expanded={open === entry.index}
            onClick={() => setOpen(open === entry.index ? undefined : entry.index)}
          >
            <span class="index">{entry.index}</span>
            <time title={formatDateTime(entry.at)}>{formatTimeOfDay(entry.at)}</time>
            <code>{entry.type}</code>
            <span class="subject">{entry.subject ?? ''}</span>
            {entry.outcome !== 'applied' && <Badge>{entry.outcome}</Badge>}
          </button>
          {open === entry.index && <Json value={entry} />}
        </li>
      ))}
    </ol>
  );
}
