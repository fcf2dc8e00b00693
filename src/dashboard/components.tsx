/** Components shared by all views: headings, cards, badges, links, buttons, filters, and empty and error states. */
import type { ComponentChildren, JSX } from 'preact';
import { useAction } from './hooks.ts';
import { escapeInvisible, formatAgo, formatNumber, formatDateTime } from './format.ts';
import { isPast } from './moment.ts';
import { linkTo, type Route, setQuery } from './route.ts';
import { ErrorMessage, escapeContent } from './poll-view.tsx';

export { type Column, Table } from './table.tsx';
export { PagedTable } from './paged-table.tsx';
export { ErrorMessage, PollView } from './poll-view.tsx';

export interface HeadingProps {
  readonly title: string;
  /** The view that lists this object, as its name and title. */
  readonly parent?: readonly [view: string, title: string];
  /** Stands beside the title. */
  readonly status?: ComponentChildren;
  /** Actions, at the right end. */
  readonly children?: ComponentChildren;
}

/** Renders the heading of a view. */
export function Heading({ title, parent, status, children }: HeadingProps): JSX.Element {
  return (
    <div class="heading">
      {parent && (
        <a class="parent" href={linkTo(parent[0])}>
          {parent[1]}
        </a>
      )}
      <h1>{escapeInvisible(title)}</h1>
      {status}
      <div class="actions">{children}</div>
    </div>
  );
}

interface CardProps {
  readonly title: ComponentChildren;
  /** Links or controls, at the right end of the title. */
  readonly aside?: ComponentChildren;
  readonly children: ComponentChildren;
}

/** Renders a section of a view. */
export function Card({ title, aside, children }: CardProps): JSX.Element {
  return (
    <section class="card">
      <div class="card-head">
        <h2>{title}</h2>
        {aside}
      </div>
      {children}
    </section>
  );
}

export type Tone = 'good' | 'busy' | 'warn' | 'bad' | 'plain';

const TONES: Readonly<Record<string, Tone>> = {
  completed: 'good',
  healthy: 'good',
  up: 'good',
  leader: 'good',
  alive: 'good',
  running: 'busy',
  claimed: 'busy',
  held: 'busy',
  assigned: 'busy',
  throttle: 'warn',
  timeout: 'warn',
  partial: 'warn',
  delayed: 'warn',
  paused: 'warn',
  suspect: 'warn',
  drained: 'warn',
  degraded: 'warn',
  overloaded: 'bad',
  benched: 'bad',
  failed: 'bad',
  lost: 'bad',
  dead: 'bad',
  reject: 'bad',
  refused: 'bad',
  down: 'bad',
  unavailable: 'bad',
};

export function toneOf(word: string): Tone {
  return TONES[word] ?? 'plain';
}

interface BadgeProps {
  readonly children: string;
  /** By default, the tone follows from the word. */
  readonly tone?: Tone;
}

export function Badge({ children, tone = toneOf(children) }: BadgeProps): JSX.Element {
  return <span class={`badge ${tone}`}>{children}</span>;
}

/** Renders a time relative to the moment that the page shows. */
export function Time({ at }: { readonly at: number }): JSX.Element {
  return <time title={formatDateTime(at)}>{formatAgo(at)}</time>;
}

export function WorkLink({ id }: { readonly id: string }): JSX.Element {
  return <a href={linkTo('work', id)}>{id}</a>;
}

export function MachineLink({ id }: { readonly id: string }): JSX.Element {
  return <a href={linkTo('nodes', id)}>{id}</a>;
}

/** Renders a count as a link to the rows that it counts. */
export function Count({ of, href }: { readonly of: number; readonly href: string }): JSX.Element {
  return of === 0 ? <span class="soft">0</span> : <a href={href}>{formatNumber(of)}</a>;
}

interface MeterProps {
  readonly label: string;
  /** From 0 to 1. */
  readonly share: number;
  readonly tone?: Tone;
}

export function Meter({ label, share, tone = 'busy' }: MeterProps): JSX.Element {
  return (
    <span class={`meter ${tone}`}>
      <progress aria-label={label} value={share} />
      {Math.floor(share * 100)} %
    </span>
  );
}

interface ActionProps {
  readonly children: ComponentChildren;
  readonly act: () => Promise<unknown>;
  /** A confirmation prompt for actions that cannot be undone. */
  readonly confirm?: string | undefined;
}

/** Renders a button that changes something. It is off while the page shows the past. */
export function Action({ children, act, confirm }: ActionProps): JSX.Element {
  const { run, isRunning, error } = useAction(act);
  const start = (): void => {
    if (confirm === undefined || window.confirm(confirm)) run();
  };
  return (
    <>
      <button type="button" disabled={isRunning || isPast()} onClick={start}>
        {children}
      </button>
      {error !== undefined && <ErrorMessage>{error}</ErrorMessage>}
    </>
  );
}

export function Json({ value }: { readonly value: unknown }): JSX.Element {
  return <pre tabIndex={0}>{escapeInvisible(JSON.stringify(value, null, 2))}</pre>;
}

interface FoldedJsonProps {
  readonly title: string;
  readonly value: unknown;
}

export function FoldedJson({ title, value }: FoldedJsonProps): JSX.Element {
  return (
    <details>
      <summary>{title}</summary>
      <Json value={value} />
    </details>
  );
}

interface SegmentsProps<Option extends string> {
  readonly label: string;
  readonly value: Option;
  readonly options: readonly Option[];
  readonly onChange: (value: Option) => void;
}

/** Renders a few exclusive options side by side. */
export function Segments<Option extends string>(props: SegmentsProps<Option>): JSX.Element {
  const { label, value, options, onChange } = props;
  return (
    <div class="segments" role="group" aria-label={label}>
      {options.map((option) => (
        <button
          key={option}
          type="button"
          aria-pressed={option === value}
          onClick={() => onChange(option)}
        >
          {option}
        </button>
      ))}
    </div>
  );
}

interface ChoiceProps {
  readonly label: string;
  readonly value: string;
  readonly options: readonly string[];
  /** If true, the option `any` is omitted. */
  readonly isRequired?: boolean;
  readonly onChange: (value: string) => void;
}

export function Choice({ label, value, options, isRequired, onChange }: ChoiceProps): JSX.Element {
  return (
    <label>
      {label}
      <select value={value} onChange={({ currentTarget }) => onChange(currentTarget.value)}>
        {isRequired !== true && <option value="">any</option>}
        {options.map((option) => (
          <option key={option} value={option}>
            {option}
          </option>
        ))}
      </select>
    </label>
  );
}

interface TextFilterProps {
  readonly label: string;
  readonly value: string;
  readonly example: string;
  readonly onChange: (value: string) => void;
}

/** Renders a text filter that takes effect on Enter or on blur, not on every keystroke. */
export function TextFilter({ label, value, example, onChange }: TextFilterProps): JSX.Element {
  // The key keeps what is being typed while the view refreshes, and resets the field when the address changes.
  return (
    <label>
      {label}
      <input
        key={value}
        type="text"
        defaultValue={value}
        placeholder={example}
        onChange={({ currentTarget }) => onChange(currentTarget.value.trim())}
      />
    </label>
  );
}

/** Renders the field whose text a `PagedTable` takes as `search`. */
export function Search({ route }: { readonly route: Route }): JSX.Element {
  return (
    <TextFilter
      label="Search"
      value={searchIn(route)}
      example="any text"
      onChange={(search) => setQuery({ search })}
    />
  );
}

export function searchIn({ query }: Route): string {
  return query.get('search') ?? '';
}

interface FactProps {
  readonly name: string;
  readonly children: ComponentChildren;
}

/** Renders one row of a `<dl class="facts">`. */
export function Fact({ name, children }: FactProps): JSX.Element {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{escapeContent(children)}</dd>
    </div>
  );
}
