/** The attempts of an item, and the output of the newest or of a chosen one. */
import type { JSX } from 'preact';
import { type Attempt, attemptsOf } from '../attempts.ts';
import { Badge, Card, type Column, MachineLink, PollView, Table, Time } from '../components.tsx';
import { escapeInvisible, formatElapsed } from '../format.ts';
import { usePolling } from '../hooks.ts';
import { isPast, shownTime } from '../moment.ts';
import { Output } from '../output.tsx';
import type { Entry, Work } from '../responses.ts';
import { linkWith } from '../route.ts';
import type { ToldStory } from '../story.tsx';

const NEVER_MS = 3_600_000;

const COLUMNS: readonly Column<Attempt>[] = [
  {
    title: 'Attempt',
    cell: ({ number }) => <a href={linkWith({ attempt: String(number) })}>Attempt {number}</a>,
  },
  { title: 'Outcome', cell: ({ outcome }) => <Badge>{outcome}</Badge>, kind: 'bare' },
  { title: 'Machine', cell: ({ claim }) => <MachineLink id={String(claim.machine)} /> },
  { title: 'Began', cell: ({ claim }) => <Time at={claim.at} /> },
  {
    title: 'Duration',
    cell: ({ claim, end }) => formatElapsed((end?.at ?? shownTime()) - claim.at),
    isNumber: true,
  },
];

interface AttemptsProps {
  readonly item: Work;
  readonly story: ToldStory;
  /** The number of the attempt in the address. Any other number selects the newest. */
  readonly chosen: number;
}

export function Attempts({ item, story, chosen }: AttemptsProps): JSX.Element | null {
  const { work_id: id, claim_count: newest } = item;
  if (newest === 0) return null;
  const attempts = attemptsOf(id, story.data?.steps ?? [], newest);
  return (
    <>
      <Card title="Attempts">
        <PollView of={{ ...story, error: undefined }}>
          {() => (
            <Table
              label="Attempts"
              columns={COLUMNS}
              rows={attempts}
              keyOf={({ number }) => String(number)}
              empty="They are not in the steps shown of its history."
            />
          )}
        </PollView>
      </Card>
      <Chosen item={item} attempts={attempts} number={clamp(chosen, newest)} />
    </>
  );
}

function clamp(chosen: number, newest: number): number {
  return Number.isInteger(chosen) && chosen >= 1 && chosen <= newest ? chosen : newest;
}

interface ChosenProps {
  readonly item: Work;
  readonly attempts: readonly Attempt[];
  readonly number: number;
}

function Chosen({ item, attempts, number }: ChosenProps): JSX.Element {
  const attempt = attempts.find((one) => one.number === number);
  return (
    <>
      {attempt && number < item.claim_count && <EarlierError attempt={attempt} />}
      <Card title={`Output of attempt ${number}`}>
        <LaterOutputNote attempt={attempt} />
        <Output key={number} id={item.work_id} attempt={number} />
      </Card>
    </>
  );
}

function LaterOutputNote({
  attempt,
}: {
  readonly attempt: Attempt | undefined;
}): JSX.Element | null {
  if (!isPast() || attempt?.outcome !== 'running') return null;
  return (
    <p class="notice warn">Output has no past: this includes what the attempt printed later.</p>
  );
}

function EarlierError({
  attempt: { number, end },
}: {
  readonly attempt: Attempt;
}): JSX.Element | null {
  if (end?.kind !== 'work_failed') return null;
  return (
    <Card title={`Error of attempt ${number}`}>
      <LoggedError index={end.index} />
    </Card>
  );
}

/** The story shortens errors, and the item has only the last. The entry has each in full. */
function LoggedError({ index }: { readonly index: number }): JSX.Element {
  return (
    <PollView of={usePolling<Entry>(`/v1/log/${index}`, NEVER_MS)}>
      {({ data }) => (
        <pre class="error" tabIndex={0}>
          {escapeInvisible(String(data['error']))}
        </pre>
      )}
    </PollView>
  );
}
