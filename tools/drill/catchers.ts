/**
 * Reads and writes `catchers.json`, which records the check that detected each mutation. `--record` updates the file, and
 * `--tier build` tries the recorded check first.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { MUTATIONS } from './mutations.ts';

/** A check that detects a mutation. A seed simulates cores for a mutation of the Raft core, and otherwise whole nodes. */
export type Catcher =
  | { readonly scenario: string }
  | { readonly seed: number }
  /** `name` is absent if the file fails without a failing test. */
  | { readonly test: string; readonly name?: string };

/** Catchers by mutation name. */
export type Catchers = ReadonlyMap<string, Catcher>;

const RECORD = join(import.meta.dirname, 'catchers.json');

export function readCatchers(): Catchers {
  const record = JSON.parse(readFileSync(RECORD, 'utf8')) as Readonly<Record<string, Catcher>>;
  return new Map(Object.entries(record));
}

/** Merges new catchers into the file, and drops those of mutations that no longer exist. */
export function record(found: Catchers): void {
  const known = readCatchers();
  const lines = MUTATIONS.flatMap(({ name }) => {
    const catcher = found.get(name) ?? known.get(name);
    return catcher === undefined ? [] : [[name, catcher] as const];
  });
  writeFileSync(RECORD, `${JSON.stringify(Object.fromEntries(lines), undefined, 2)}\n`);
}
