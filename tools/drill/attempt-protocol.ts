/**
 * The protocol of an attempt process. It prints a line of JSON before each check, so that a hang can be attributed, and a
 * final line with the result.
 */
import type { Catcher } from './catchers.ts';

export interface Tries {
  readonly scenarios: 'all' | readonly string[];
  readonly seeds: readonly number[];
}

export interface Attempt {
  /** Scenarios that fail. */
  readonly scenarios: readonly string[];
  /** The first seed that failed and the invariant that it violated, if any. */
  readonly seed?: number;
  readonly law?: string;
}

export type Line = { readonly trying: Catcher } | { readonly found: Attempt };

export function printLine(line: Line): void {
  console.log(JSON.stringify(line));
}

export function announce(catcher: Catcher): void {
  printLine({ trying: catcher });
}

/** Parses the last complete line of output. Returns undefined if there is none. */
export function parseLastLine(stdout: string): Line | undefined {
  const last = stdout.split('\n').at(-2);
  return last === undefined ? undefined : (JSON.parse(last) as Line);
}

/** Seeds are counted from 1. */
export function firstSeeds(most: number): readonly number[] {
  return Array.from({ length: most }, (_, place) => place + 1);
}
