/**
 * The commands of a page: its code blocks of the language `sh`, in order. What follows the language says where a block
 * runs; readers of the rendered page do not see it, the text before the block tells them the same.
 *
 * ```
 *  sh                on the first machine
 *  sh node-2         on that machine
 *  sh everywhere     on each of the first three
 *  sh serves         in a terminal of its own, which the next such block or the end of the page interrupts
 *  sh beside         in yet another terminal, until the next `serves` block or the end of the page
 *  sh skipped        not run: the page gives a form to fill in, or a command that takes too long
 * ```
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

export const PROJECT = join(import.meta.dirname, '..', '..');

export interface Block {
  /** `docs/how-to/deploy.md:12` */
  readonly place: string;
  readonly where: string;
  readonly script: string;
}

const FENCED = /^( *)```sh(?: (\S+))?\n([^]*?)^ *```$/gm;

export function blocksOf(page: string): readonly Block[] {
  const text = readFileSync(join(PROJECT, page), 'utf8');
  return [...text.matchAll(FENCED)].map(
    ({ 1: indent = '', 2: where = '', 3: body = '', index }) => ({
      place: `${page}:${text.slice(0, index).split('\n').length}`,
      where,
      script: body.replaceAll(new RegExp(`^${indent}`, 'gm'), ''),
    }),
  );
}
