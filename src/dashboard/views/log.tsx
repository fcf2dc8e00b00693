/** The log view, which shows new entries live, searches older ones, and shows one entry with its outcome. */
import type { JSX } from 'preact';
import { splitSubject, type Subject, type SubjectKind } from '../../base/subject.ts';
import type { Outcome } from '../../projections/state-machine/outcome.ts';
import { targetsOf } from '../../projections/subjects.ts';
import { withQuery } from '../api.ts';
import {
  Badge,
  type Column,
  ErrorMessage,
  Fact,
  Heading,
  Json,
  PollView,
  Table,
  TextFilter,
} from '../components.tsx';
import { escapeInvisible, formatNumber, formatDateTime, formatTimeOfDay } from '../format.ts';
import { usePolling, useReads } from '../hooks.ts';
import { useLiveLog } from '../live.ts';
import { type LogExtent, type LogFilters, PAGE_ENTRIES, readEntryPage } from '../log-reads.ts';
import { isPast } from '../moment.ts';
import type { Entry } from '../responses.ts';
import { linkTo, linkWith, type Route, setQuery } from '../route.ts';
import { formatActor } from '../story.tsx';

/** Number of existing entries that the live view shows when it opens. */
const RECENT = 50;
const NEVER_MS = 3_600_000;
const REFRESH_MS = 10_000;
const SUBJECTS_SHOWN = 3;

/** The parameter, label and example of each filter. */
const FILTERS = [
  ['fact', 'Facts', 'work_failed,lock_*'],
  ['subject', 'Subject', 'machine:gpu-7'],
  ['actor', 'Actor', 'any'],
  ['type', 'Commands', 'cancel_work'],
] as const;

export function LogView({ route: { id, query } }: { readonly route: Route }): JSX.Element {
  if (id !== '') return <OneEntry index={id} />;
  const valueOf = (name: string): string => query.get(name) ?? '';
  const filters = Object.fromEntries(FILTERS.map(([name]) => [name, valueOf(name)]));
  const after = parseIndex(valueOf('after'));
  return (
    <>
      <Heading title="Log" />
      <div class="filters">
        {FILTERS.map(([name, label, example]) => (
          <TextFilter
            key={name}
            label={label}
            value={valueOf(name)}
            example={example}
            onChange={(value) => setQuery({ [name]: value })}
          />
        ))}
        <TextFilter
          label="From entry"
          value={after === undefined ? '' : String(after + 1)}
          example="newest"
          onChange={(value) => setQuery({ after: beforeEntry(value) })}
        />
      </div>
      <Found filters={filters} after={after} />
    </>
  );
}

function parseIndex(text: string): number | undefined {
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}

/** Converts an entry's index to the `after` parameter. Invalid input selects the newest entries. */
function beforeEntry(text: string): string {
  const index = parseIndex(text);
  return index === undefined ? '' : String(Math.max(0, index - 1));
}

interface FoundProps {
  readonly filters: LogFilters;
  readonly after: number | undefined;
}

/** A search for a fact, a subject or an actor covers the whole log, so it begins with the oldest entry. */
function Found({ filters, after }: FoundProps): JSX.Element {
  const { type, ...searched } = filters;
  if (after === undefined && !Object.values(searched).some(Boolean))
    return <LiveEntries type={type} />;
  return <PagedEntries filters={filters} after={after ?? 0} />;
}

/** Shows the newest entries of the moment that the page shows. */
export function LiveEntries({ type }: Pick<LogFilters, 'type'>): JSX.Element {
  return isPast() ? (
    <PagedEntries filters={{ type }} after={undefined} />
  ) : (
    <StreamedEntries type={type} />
  );
}

function StreamedEntries({ type }: Pick<LogFilters, 'type'>): JSX.Element {
  const start = usePolling<LogExtent>('/v1/log/stats', NEVER_MS);
  const after = start.data && Math.max(start.data.oldest - 1, start.data.applied - RECENT);
  const { entries, error } = useLiveLog(after, type ?? '');
  return (
    <PollView of={start}>
      {({ applied }) => (
        <>
          {error !== undefined && <ErrorMessage>{error}</ErrorMessage>}
          <Entries entries={entries} />
          <nav class="pages" aria-label="Pages of the log">
            <a
              href={linkTo('log', '', {
                type,
                after: String(Math.max(0, applied - RECENT - PAGE_ENTRIES)),
              })}
            >
              Older
            </a>
          </nav>
        </>
      )}
    </PollView>
  );
}

function PagedEntries({ filters, after: wanted }: FoundProps): JSX.Element {
  const answer = useReads(
    JSON.stringify([filters, wanted]),
    (get) => readEntryPage(get, filters, wanted),
    REFRESH_MS,
  );
  return (
    <PollView of={answer}>
      {({ entries, after, covered, hasOlder, hasNewer }) => (
        <>
          <Entries entries={wanted === undefined ? entries.toReversed() : entries} />
          <nav class="pages" aria-label="Pages of the log">
            {hasOlder && (
              <a href={linkWith({ after: String(Math.max(0, after - PAGE_ENTRIES)) })}>Older</a>
            )}
            {hasNewer && <a href={linkWith({ after: String(covered) })}>Newer</a>}
            <a href={linkTo('log', '', { type: filters.type })}>Newest</a>
          </nav>
        </>
      )}
    </PollView>
  );
}

/** The view that has a page for each kind of subject. Other subjects link to their entries. */
const VIEWS: Readonly<Partial<Record<SubjectKind, string>>> = {
  work: 'work',
  queue: 'queues',
  machine: 'nodes',
  lock: 'locks',
  job: 'jobs',
};

function SubjectLink({ subject }: { readonly subject: Subject }): JSX.Element {
  const { kind, id } = splitSubject(subject);
  const view = VIEWS[kind];
  return (
    <a href={view === undefined ? linkTo('log', '', { subject }) : linkTo(view, id)} title={kind}>
      {escapeInvisible(id)}
    </a>
  );
}

/** The subjects of each entry, because an entry may have a thousand and is rendered again with every new one. */
const TARGETS = new WeakMap<Entry, readonly Subject[]>();

function subjectsIn(entry: Entry, shown: number): JSX.Element | string {
  // The cast is safe because the JSON of an entry has the fields of its outcome.
  const outcome = { ...entry, ...entry.refusal, kind: entry.outcome } as unknown as Outcome;
  const subjects = TARGETS.get(entry) ?? targetsOf(entry, outcome);
  TARGETS.set(entry, subjects);
  if (subjects.length === 0) return '–';
  const more = subjects.length - shown;
  return (
    <>
      {subjects
        .slice(0, shown)
        .flatMap((subject, place) => [
          place > 0 && ', ',
          <SubjectLink key={subject} subject={subject} />,
        ])}
      {more > 0 && (
        <a class="soft" href={linkTo('log', String(entry.index))}>
          {` and ${formatNumber(more)} more`}
        </a>
      )}
    </>
  );
}

function actorOf({ actor }: Entry): JSX.Element | string {
  return actor === undefined ? (
    '–'
  ) : (
    <a href={linkTo('log', '', { actor })}>{formatActor(actor)}</a>
  );
}

const COLUMNS: readonly Column<Entry>[] = [
  { title: 'Entry', cell: ({ index }) => <a href={linkTo('log', String(index))}>{index}</a> },
  {
    title: 'Time',
    cell: ({ at }) => <time title={formatDateTime(at)}>{formatTimeOfDay(at)}</time>,
    kind: 'bare',
  },
  { title: 'Command', cell: ({ type }) => <code>{escapeInvisible(type)}</code>, kind: 'bare' },
  { title: 'Subjects', cell: (entry) => subjectsIn(entry, SUBJECTS_SHOWN), kind: 'wide' },
  { title: 'Actor', cell: actorOf },
  {
    title: 'Outcome',
    cell: ({ outcome }) => outcome !== 'applied' && <Badge>{outcome}</Badge>,
    kind: 'bare',
  },
];

function Entries({ entries }: { readonly entries: readonly Entry[] }): JSX.Element {
  return (
    <Table
      label="Entries"
      columns={COLUMNS}
      rows={entries}
      keyOf={({ index }) => String(index)}
      empty="No entries match yet."
    />
  );
}

function OneEntry({ index }: { readonly index: string }): JSX.Element {
  return (
    <>
      <Heading title={`Entry ${index}`} parent={['log', 'Log']}>
        <a class="button" href={withQuery('#/', { at: index })}>
          Show the state after it
        </a>
      </Heading>
      <PollView of={usePolling<Entry>(`/v1/log/${encodeURIComponent(index)}`, NEVER_MS)}>
        {(entry) => (
          <>
            <dl class="facts">
              <Fact name="Command">{entry.type}</Fact>
              <Fact name="Time">{formatDateTime(entry.at)}</Fact>
              <Fact name="Actor">{actorOf(entry)}</Fact>
              <Fact name="Outcome">{entry.refusal?.detail ?? entry.outcome}</Fact>
            </dl>
            <dl class="facts">
              <Fact name="Subjects">{subjectsIn(entry, Infinity)}</Fact>
            </dl>
            <Json value={entry} />
          </>
        )}
      </PollView>
    </>
  );
}
