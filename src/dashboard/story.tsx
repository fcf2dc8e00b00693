/** Shows who did what to an item, a machine, a lock or a job, up to the moment that the page shows. */
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Story as StoryPage, StoryStep } from '../projections/why/story.ts';
import { withQuery } from './api.ts';
import { Card, Heading, type HeadingProps, PollView, type Tone } from './components.tsx';
import { escapeInvisible, formatNumber, formatDateTime } from './format.ts';
import { type Getter, type PollResult, useReads } from './hooks.ts';
import { isPast, readMoment, shownTime } from './moment.ts';
import type { List } from './responses.ts';
import { linkTo, linkWith, readRoute } from './route.ts';
import { readRows } from './rows.ts';
import { repeatsOf, type Selection, type StoryQuery, type Subject } from './story-reads.ts';
import './story.css';

const STEPS = 50;
/** The steps of one request while a selection searches. */
const PAGE_STEPS = 200;
const REFRESH_MS = 10_000;

interface Steps {
  /** Newest first. */
  readonly steps: readonly StoryStep[];
  readonly hasOlder: boolean;
  readonly isTrimmed: boolean;
}

export interface ToldStory extends PollResult<Steps> {
  readonly subject: Subject;
  readonly showOlder: () => void;
}

/** Reads stories up to the moment that the page shows, and notes whether the log has lost a part of one. */
class StoryReader {
  readonly #get: Getter;
  readonly #until = isPast() ? shownTime() : undefined;
  readonly #last = Number(readMoment().at ?? Infinity);
  #isTrimmed = false;

  constructor(get: Getter) {
    this.#get = get;
  }

  async newest(subject: Subject, count: number): Promise<Steps> {
    const { items, cursor } = await this.#read(this.#pathOf(subject), count);
    return { steps: items, hasOlder: cursor !== null, isTrimmed: this.#isTrimmed };
  }

  async selected(subject: Subject, count: number, select: Selection): Promise<Steps> {
    const steps: StoryStep[] = [];
    for await (const step of select((one, query) => this.#each(one, query), subject))
      if (steps.push(step) > count) break;
    const hasOlder = steps.length > count;
    return { steps: steps.slice(0, count), hasOlder, isTrimmed: this.#isTrimmed };
  }

  async *#each(subject: Subject, query?: StoryQuery): AsyncIterable<StoryStep> {
    const path = this.#pathOf(subject, query);
    for (let from: string | null = ''; from !== null;) {
      const page: List<StoryStep> = await this.#read(path, PAGE_STEPS, from);
      yield* page.items;
      from = page.cursor;
    }
  }

  #pathOf({ kind, id }: Subject, query?: StoryQuery): string {
    return withQuery(`/v1/why/${kind}/~${encodeURIComponent(id)}`, {
      until: this.#until,
      ...query,
    });
  }

  async #read(path: string, count: number, from?: string): Promise<List<StoryStep>> {
    const getPage = async <Answer,>(asked: string): Promise<Answer> => {
      const page = await this.#get<Answer & StoryPage>(asked);
      this.#isTrimmed ||= page.trimmed_before !== null;
      return page;
    };
    const { items, cursor } = await readRows<StoryStep>(getPage, path, count, from);
    // Several entries may have the same time.
    return { items: items.filter(({ index }) => index <= this.#last), cursor };
  }
}

/** Polls the newest steps of a subject, or only those that `select` yields. */
export function useStory(subject: Subject, select?: Selection): ToldStory {
  const [count, setCount] = useState(STEPS);
  const read = (get: Getter): Promise<Steps> =>
    select === undefined
      ? new StoryReader(get).newest(subject, count)
      : new StoryReader(get).selected(subject, count, select);
  const answer = useReads(`${subject.kind}:${subject.id}`, read, REFRESH_MS);
  const showOlder = (): void => {
    setCount(count * 2);
    answer.reload();
  };
  return { ...answer, subject, showOlder };
}

interface StoryProps extends Subject {
  readonly select?: Selection | undefined;
}

export function Story({ kind, id, select }: StoryProps): JSX.Element {
  return <StorySteps story={useStory({ kind, id }, select)} />;
}

/** A part of a history that a count links to, with `only=NAME` in the address. */
export interface HistoryPart {
  readonly name: string;
  readonly title: string;
  readonly select: Selection;
}

interface HistoryPageProps extends Subject, Required<Pick<HeadingProps, 'parent'>> {
  readonly part?: HistoryPart;
  readonly children?: ComponentChildren;
}

/** Renders the page of a subject, which ends with its history. */
export function HistoryPage({ kind, id, parent, part, children }: HistoryPageProps): JSX.Element {
  const only = readRoute(location.hash).query.get('only');
  return (
    <>
      <Heading title={id} parent={parent} />
      {children}
      {part?.name === only ? (
        <Card
          key={only}
          title={part.title}
          aside={<a href={linkWith({ only: '' })}>Whole history</a>}
        >
          <Story kind={kind} id={id} select={part.select} />
        </Card>
      ) : (
        <Card title="History">
          <Story kind={kind} id={id} />
        </Card>
      )}
    </>
  );
}

export function StorySteps({ story }: { readonly story: ToldStory }): JSX.Element {
  return (
    <PollView of={story}>
      {({ steps, hasOlder, isTrimmed }) => (
        <>
          <StepList steps={steps} subject={story.subject} />
          {hasOlder ? (
            <button type="button" onClick={story.showOlder}>
              Show older steps
            </button>
          ) : (
            isTrimmed && <p class="empty">Older entries are no longer kept in the log.</p>
          )}
        </>
      )}
    </PollView>
  );
}

type OfSubject = Pick<ToldStory, 'subject'>;

function StepList({ steps, subject }: Pick<Steps, 'steps'> & OfSubject): JSX.Element {
  if (steps.length === 0) return <p class="empty">The log has no such entries.</p>;
  return (
    <ol class="steps">
      {steps.map((step) => (
        <Step key={`${step.index} ${step.text}`} step={step} subject={subject} />
      ))}
    </ol>
  );
}

const TONES: readonly (readonly [RegExp, Tone])[] = [
  [/failed|expired|refused|benched| dead$/, 'bad'],
  [/completed/, 'good'],
  [/claimed|started|acquired/, 'busy'],
];

function toneOfStep({ kind, status }: StoryStep): Tone {
  return TONES.find(([words]) => words.test(`${kind} ${status}`))?.[1] ?? 'plain';
}

/** Names who proposed an entry. `duty` is the cluster itself. */
export function formatActor(actor: string): string {
  return actor === 'duty' ? 'the leader' : escapeInvisible(actor);
}

/** The lines of a quoted error after its first. The entry has them all. */
const MORE_LINES = /\n[^]*?(?="(?:;|$))/;

function Step({ step, subject }: { readonly step: StoryStep } & OfSubject): JSX.Element {
  const { index, at, actor, text, count, last_at } = step;
  const [isUnfolded, setUnfolded] = useState(false);
  return (
    <li class={toneOfStep(step)}>
      <span class="step-text">{escapeInvisible(text.replace(MORE_LINES, '…'))}</span>
      <span class="soft">
        <time>{formatDateTime(at)}</time>
        {actor !== null && ` · by ${formatActor(actor)}`}
        {count > 1 && (
          <>
            {' · '}
            <button
              type="button"
              class="inline"
              aria-expanded={isUnfolded}
              onClick={() => setUnfolded(!isUnfolded)}
            >
              {formatNumber(count)} times
            </button>
            , until {formatDateTime(last_at)}
          </>
        )}
        {' · '}
        <a href={linkTo('log', String(index))}>entry {index}</a>
      </span>
      {isUnfolded && <Story {...subject} select={repeatsOf(step)} />}
    </li>
  );
}
