/** Shows who did what to an item, a machine, a lock or a job, up to the moment that the page shows. */
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { SubjectKind } from '../../../base/subject.ts';
import type { Story as StoryPage, StoryStep } from '../../../projections/why/story.ts';
import { withQuery } from './api.ts';
import { Card, Heading, type HeadingProps, PollView, type Tone } from './components.tsx';
import { escapeInvisible, formatCount, formatDateTime } from './format.ts';
import { type Getter, type PollResult, useReads } from './hooks.ts';
import { isPast, readMoment, shownTime } from './moment.ts';
import { linkTo } from './route.ts';
import { readRows } from './rows.ts';
import './story.css';

const STEPS = 50;
const REFRESH_MS = 10_000;

interface Steps {
  /** Newest first. */
  readonly steps: readonly StoryStep[];
  readonly hasOlder: boolean;
  readonly isTrimmed: boolean;
}

export interface ToldStory extends PollResult<Steps> {
  /** Such as `work:w1`. */
  readonly subject: string;
  readonly showOlder: () => void;
}

interface Subject {
  readonly kind: SubjectKind;
  readonly id: string;
}

async function readSteps(get: Getter, { kind, id }: Subject, count: number): Promise<Steps> {
  let isTrimmed = false;
  const getPage = async <Answer,>(path: string): Promise<Answer> => {
    const page = await get<Answer & StoryPage>(path);
    isTrimmed = page.trimmed_before !== null;
    return page;
  };
  const until = isPast() ? shownTime() : undefined;
  const last = Number(readMoment().at ?? Infinity);
  const path = withQuery(`/v1/why/${kind}/~${encodeURIComponent(id)}`, { until });
  const { items, cursor } = await readRows<StoryStep>(getPage, path, count);
  // Several entries may have the same time.
  return {
    steps: items.filter(({ index }) => index <= last),
    hasOlder: cursor !== null,
    isTrimmed,
  };
}

export function useStory(subject: Subject): ToldStory {
  const [count, setCount] = useState(STEPS);
  const name = `${subject.kind}:${subject.id}`;
  const answer = useReads(name, (get) => readSteps(get, subject, count), REFRESH_MS);
  const showOlder = (): void => {
    setCount(count * 2);
    answer.reload();
  };
  return { ...answer, subject: name, showOlder };
}

export function Story(subject: Subject): JSX.Element {
  return <StorySteps story={useStory(subject)} />;
}

interface HistoryPageProps extends Subject, Required<Pick<HeadingProps, 'parent'>> {
  readonly children?: ComponentChildren;
}

/** Renders the page of a subject, which ends with its history. */
export function HistoryPage({ kind, id, parent, children }: HistoryPageProps): JSX.Element {
  return (
    <>
      <Heading title={id} parent={parent} />
      {children}
      <Card title="History">
        <Story kind={kind} id={id} />
      </Card>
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
  if (steps.length === 0) return <p class="empty">The log does not name it.</p>;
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
  return (
    <li class={toneOfStep(step)}>
      <span class="step-text">{escapeInvisible(text.replace(MORE_LINES, '…'))}</span>
      <span class="soft">
        <time>{formatDateTime(at)}</time>
        {actor !== null && ` · by ${formatActor(actor)}`}
        {count > 1 && (
          <>
            {' · '}
            <a href={linkTo('log', '', { subject, after: String(index - 1) })}>
              {formatCount(count)} times
            </a>
            , until {formatDateTime(last_at)}
          </>
        )}
        {' · '}
        <a href={linkTo('log', String(index))}>entry {index}</a>
      </span>
    </li>
  );
}
