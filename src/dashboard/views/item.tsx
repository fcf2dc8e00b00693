/** The page of one item: how it stands, why it waits, its error, what it depends on, and its history. */
import type { ComponentChildren, JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { WAITING } from '../../base/work-statuses.ts';
import type { WaitReason, WorkExplanation } from '../../projections/why/explanation.ts';
import type { WorkDependency } from '../../projections/work-queue/items/dependency-results.ts';
import { send } from '../api.ts';
import {
  Action,
  Badge,
  Card,
  type Column,
  Fact,
  FoldedJson,
  Heading,
  MachineLink,
  Meter,
  PollView,
  Table,
  Time,
  WorkLink,
} from '../components.tsx';
import { escapeInvisible, formatNumber, formatRoughDuration, formatElapsed } from '../format.ts';
import { usePolling, useReads } from '../hooks.ts';
import type { Work } from '../responses.ts';
import { linkTo, type Route } from '../route.ts';
import { readRows } from '../rows.ts';
import { useHasRole } from '../session.tsx';
import { StorySteps, type ToldStory, useStory } from '../story.tsx';
import { CANCEL, durationOf, gistOf, isIn, RETRY } from '../work-facts.ts';
import { Attempts } from './item-attempts.tsx';

/** The tilde keeps an id such as `stats` or `..` from being taken for a part of the path. */
function pathOf(id: string): string {
  return `/v1/work/~${encodeURIComponent(id)}`;
}

export function ItemPage({ route: { id, query } }: { readonly route: Route }): JSX.Element {
  const answer = usePolling<Work>(pathOf(id));
  const story = useStory({ kind: 'work', id });
  const { data } = answer;
  useEffect(story.reload, [data?.changed_index]);
  return (
    <>
      <Heading title={id} parent={['work', 'Items']} status={data && <Badge>{data.status}</Badge>}>
        {data && <Change item={data} onDone={answer.reload} />}
      </Heading>
      <PollView of={answer}>{(item) => <Facts item={item} />}</PollView>
      <div class="item" aria-busy={answer.isStale}>
        <Details item={data} story={story} attempt={Number(query.get('attempt'))} />
        <Card
          title="History"
          aside={<a href={linkTo('log', '', { subject: `work:${id}` })}>In the log</a>}
        >
          <StorySteps story={story} />
        </Card>
      </div>
    </>
  );
}

interface DetailsProps {
  /** An item that was purged has only its history. */
  readonly item: Work | undefined;
  readonly story: ToldStory;
  readonly attempt: number;
}

function Details({ item, story, attempt }: DetailsProps): JSX.Element | null {
  if (item === undefined) return null;
  return (
    <div>
      {isIn(WAITING, item) && <Reasons id={item.work_id} />}
      <LastError item={item} />
      <Attempts item={item} story={story} chosen={attempt} />
      {item.depends_on.length > 0 && <Dependencies id={item.work_id} />}
      <Data item={item} />
    </div>
  );
}

function Data({ item }: { readonly item: Work }): JSX.Element {
  return (
    <Card title="Data">
      {item.result !== null && <FoldedJson title="Result" value={item.result} />}
      <FoldedJson title="Configuration" value={item.config} />
      <FoldedJson title="All fields" value={item} />
    </Card>
  );
}

function LastError({ item }: { readonly item: Work }): JSX.Element | null {
  if (!item.error) return null;
  return (
    <Card
      title={item.ended_at === null ? 'Last error' : 'Error'}
      aside={
        <a href={linkTo('work', '', { error: gistOf(item.error).slice(0, 200) })}>
          Items with this error
        </a>
      }
    >
      <pre class="error" tabIndex={0}>
        {escapeInvisible(item.error)}
      </pre>
    </Card>
  );
}

export function Progress({ fraction, message }: NonNullable<Work['progress']>): JSX.Element {
  return (
    <>
      {fraction !== null && <Meter label="Progress" share={fraction} />}{' '}
      <span class="soft">{escapeInvisible(message)}</span>
    </>
  );
}

function needsOf({ requires, target_node }: Work): string {
  const amounts = [
    [requires.min_gpus, requires.min_gpus === 1 ? 'GPU' : 'GPUs'],
    [requires.min_gpu_milli / 1000, 'of a GPU'],
    [requires.min_gpu_power, '× H100'],
    [requires.cpu_milli / 1000, 'CPUs'],
    [requires.memory_mib, 'MiB'],
  ] as const;
  return [
    ...amounts
      .filter(([amount]) => amount > 0)
      .map(([amount, unit]) => `${formatNumber(amount)} ${unit}`),
    requires.gpu_models.join(' or '),
    ...requires.capabilities,
    target_node,
  ]
    .filter(Boolean)
    .join(', ');
}

function ifKnown<Value>(
  value: Value | null | undefined,
  show: (value: Value) => ComponentChildren,
): ComponentChildren {
  return value === null || value === undefined ? '' : show(value);
}

function Facts({ item }: { readonly item: Work }): JSX.Element {
  const { claimed_by: machine, expires_in: lease, ended_at: ended, progress } = item;
  const facts = {
    Queue: <a href={linkTo('queues', item.queue)}>{item.queue}</a>,
    Type: item.work_type,
    Priority: item.priority,
    Needs: needsOf(item),
    Attempts: `${item.attempts} of ${item.max_attempts}`,
    Machine: ifKnown(machine, (id) => <MachineLink id={id} />),
    Added: <Time at={item.added_at} />,
    Ended: ifKnown(ended, (at) => <Time at={at} />),
    Duration: ifKnown(durationOf(item), formatElapsed),
    'Lease ends': ifKnown(lease, (seconds) => `in ${formatRoughDuration(seconds * 1000)}`),
    Progress: ifKnown(progress, (reported) => <Progress {...reported} />),
  };
  return (
    <dl class="facts item-facts">
      {Object.entries(facts)
        .filter(([, value]) => value !== '')
        .map(([name, value]) => (
          <Fact key={name} name={name}>
            {value}
          </Fact>
        ))}
    </dl>
  );
}

function Reasons({ id }: { readonly id: string }): JSX.Element {
  const answer = usePolling<WorkExplanation>(`${pathOf(id)}/explain`, 5_000);
  return (
    <Card title="Why it waits">
      <PollView of={answer}>
        {({ reasons, summary }) =>
          reasons.length === 0 ? (
            <p class="empty">{escapeInvisible(summary)}</p>
          ) : (
            reasons.map((reason) => <Reason key={reason.detail} reason={reason} />)
          )
        }
      </PollView>
    </Card>
  );
}

/** Renders a sentence of the API, with what it has between backticks as code. */
function Sentence({ text }: { readonly text: string }): JSX.Element {
  const parts = escapeInvisible(text).split('`');
  return (
    <>{parts.map((part, place) => (place % 2 === 1 ? <code key={place}>{part}</code> : part))}</>
  );
}

function Reason({
  reason: { detail, remedy, machines = [], dependency },
}: {
  readonly reason: WaitReason;
}): JSX.Element {
  return (
    <p class="notice warn reason">
      <strong>
        <Sentence text={detail} />
      </strong>
      <span>
        <Sentence text={remedy} />
      </span>
      <span class="named">
        {dependency !== undefined && <WorkLink id={dependency} />}
        {machines.map((id) => (
          <MachineLink key={id} id={id} />
        ))}
      </span>
    </p>
  );
}

const DEPENDENCIES: readonly Column<WorkDependency>[] = [
  { title: 'Item', cell: ({ work_id: id }) => <WorkLink id={id} /> },
  { title: 'Status', cell: ({ status }) => <Badge>{status ?? 'removed'}</Badge>, kind: 'bare' },
  { title: 'Error', cell: ({ error }) => (error ? gistOf(error) : '–'), kind: 'wide' },
];

function Dependencies({ id }: { readonly id: string }): JSX.Element {
  const path = `${pathOf(id)}/dependencies`;
  const answer = useReads(path, (get) => readRows<WorkDependency>(get, path, 1000), 5_000);
  return (
    <Card title="Depends on">
      <PollView of={answer}>
        {({ items }) => (
          <Table
            label="Dependencies"
            columns={DEPENDENCIES}
            rows={items}
            keyOf={({ work_id }) => work_id}
            empty=""
          />
        )}
      </PollView>
    </Card>
  );
}

interface ChangeProps {
  readonly item: Work;
  readonly onDone: () => void;
}

function Change({ item, onDone }: ChangeProps): JSX.Element | null {
  const [verb, words, confirm] = isIn(CANCEL.statuses, item)
    ? [CANCEL, 'Cancel this item', `Cancel ${item.work_id}?`]
    : [RETRY, 'Try it again'];
  if (!useHasRole(verb.role) || !isIn(verb.statuses, item)) return null;
  const act = async (): Promise<void> => {
    await send('POST', `${pathOf(item.work_id)}/${verb.name}`, {});
    onDone();
  };
  return (
    <Action act={act} confirm={confirm}>
      {words}
    </Action>
  );
}
