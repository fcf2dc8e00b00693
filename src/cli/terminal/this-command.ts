/**
 * Determines the command line that runs this program from another terminal in the same directory. `npx quorate` is used
 * only if npx finds this program without contacting a registry.
 *
 * ```
 *  on PATH, as after a global installation     quorate
 *  in ./node_modules/.bin                      npx quorate
 *  in a checkout, built or from source         node dist/cli/main.js · node --import tsx src/cli/main.ts
 * ```
 */
import { realpathSync } from 'node:fs';
import { delimiter, extname, join, relative } from 'node:path';

const PROGRAM = join(import.meta.dirname, '..', `main${extname(import.meta.filename)}`);
const NAME = 'quorate';

export interface CommandLocation {
  readonly path: string;
  readonly folder: string;
  /** The entry file of the running program. */
  readonly program?: string;
}

/** Returns the command that runs this program, for use in printed instructions. */
export function ownCommand({ PATH = '' }: NodeJS.ProcessEnv): string {
  return resolveCommand({ path: PATH, folder: process.cwd() });
}

export function resolveCommand({ path, folder, program = PROGRAM }: CommandLocation): string {
  const leadsHere = (directory: string): boolean => isSameFile(join(directory, NAME), program);
  if (persistentPath(path).some(leadsHere)) return NAME;
  if (leadsHere(join(folder, 'node_modules', '.bin'))) return `npx ${NAME}`;
  return `node ${loaderOf(program)}${shellQuote(shorter(relative(folder, program), program))}`;
}

function loaderOf(program: string): string {
  return extname(program) === '.ts' ? '--import tsx ' : '';
}

/**
 * Returns the PATH directories, except the project directories that npm and npx add. Another terminal would not have
 * those.
 */
function persistentPath(path: string): readonly string[] {
  return path
    .split(delimiter)
    .filter((directory) => directory !== '' && !directory.includes('node_modules'));
}

function isSameFile(link: string, program: string): boolean {
  try {
    return realpathSync(link) === realpathSync(program);
  } catch {
    return false;
  }
}

function shorter(one: string, other: string): string {
  return one.length < other.length ? one : other;
}

/** Quotes a word for a POSIX shell, if necessary. */
export function shellQuote(word: string): string {
  return /^[\w./:@%+=,-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`;
}
