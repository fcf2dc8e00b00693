/** Formats the results of a drill. */
import { figure, type TableColumn, type TextTable } from '../table.ts';
import { type Bug, BUGS } from './bugs.ts';
import type { Verdict } from './judging.ts';
import { isOfCore, type Mutation } from './mutation.ts';

export type Judged = readonly [Mutation, Verdict];

const NONE = '–';

const ROWS: {
  readonly [K in Verdict['kind']]: (verdict: Extract<Verdict, { kind: K }>) => string[];
} = {
  caught: ({ by, seeds }) => [by, seeds === undefined ? NONE : figure(seeds)],
  excused: ({ why }) => [`nothing: ${why}`, NONE],
  survived: () => ['NOTHING', NONE],
};

/** Returns the cells for the detecting check and the number of seeds. */
export function rowOf(verdict: Verdict): string[] {
  const row = ROWS[verdict.kind] as (verdict: Verdict) => string[];
  return row(verdict);
}

const left = (title: string): TableColumn => ({ title, align: 'left' });

export function judgedTable(judged: readonly Judged[]): TextTable {
  const rows = judged.map(([{ name, bugs }, verdict]) => [
    bugs.join(' ') || NONE,
    name,
    ...rowOf(verdict),
  ]);
  return {
    columns: [
      left('bug'),
      left('mutation'),
      left('noticed by'),
      { title: 'seeds', align: 'right' },
    ],
    // Mutations without a known bug sort last.
    rows: rows.sort(([one = ''], [other = '']) => (one < other ? -1 : Number(one > other))),
  };
}

export function bugsTable(): TextTable {
  return {
    columns: [left('bug'), left('what went wrong'), left('source')],
    rows: BUGS.map(({ number, what, source }) => [number, what, source]),
  };
}

/** Lists the bugs without a mutation, each with its tests or the reason why it cannot occur. */
export function unmutatedBugsTable(): TextTable {
  return {
    columns: [left('bug'), left('why it has no mutation')],
    rows: BUGS.flatMap((bug) => {
      const words = otherwise(bug);
      return words === undefined ? [] : [[bug.number, words]];
    }),
  };
}

function otherwise({ tests, absent }: Bug): string | undefined {
  return tests === undefined ? absent : `covered by ${tests.join(', ')}`;
}

export function closingLines(judged: readonly Judged[]): string[] {
  const survivors = judged.filter(([, { kind }]) => kind === 'survived');
  const isCore = ([mutation]: Judged): boolean => isOfCore(mutation);
  return [
    `${judged.length - survivors.length} of ${judged.length} noticed or explained`,
    seedsLine('cores', judged.filter(isCore)),
    seedsLine(
      'whole nodes',
      judged.filter((one) => !isCore(one)),
    ),
    ...survivors.map(([{ name, why }]) => `nothing notices ${name}: ${why}`),
  ].filter((line) => line !== '');
}

function seedsLine(what: string, judged: readonly Judged[]): string {
  const seeds = judged
    .flatMap(([, verdict]) => (verdict.kind === 'caught' ? [verdict.seeds ?? 0] : []))
    .filter((needed) => needed > 0)
    .sort((one, other) => one - other);
  if (seeds.length === 0) return '';
  return `seeds of ${what} until noticed, over ${seeds.length}: median ${figure(median(seeds))}, most ${figure(seeds.at(-1)!)}`;
}

function median(ascending: readonly number[]): number {
  const [low, high] = [(ascending.length - 1) >> 1, ascending.length >> 1];
  return (ascending[low]! + ascending[high]!) / 2;
}
