/**
 * A terminal of whoever follows the pages. Each block is run as it is written, except that `translation` leads addresses and
 * absolute paths to places of the test. Directory, aliases and exported variables last from block to block.
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { until } from '../support/condition.ts';

const execute = promisify(execFile);

/** A command of a page that takes longer waits for something that does not come. A campaign on a busy machine takes most. */
const PATIENCE_MS = 180_000;
/** The last line that a node, a cluster or a worker greets with. */
const GREETED = /Ctrl-C stops|quorate connected/;

const RUN = `
shopt -s expand_aliases
[ ! -e "$SHELL_STATE" ] || source "$SHELL_STATE"
eval "$(sed -E -f "$TRANSLATION" <<< "$1")"
{ alias -p; export -p; echo "cd '$PWD'"; } > "$SHELL_STATE"`;

export interface ShellOptions {
  readonly home: string;
  /** Where the first block begins; unset, at home. */
  readonly directory?: string;
  readonly env: NodeJS.ProcessEnv;
  /** Commands of sed. */
  readonly translation: readonly string[];
}

export class Shell {
  readonly #options: ShellOptions;
  readonly #place: { readonly cwd: string; readonly env: NodeJS.ProcessEnv };
  #interrupt: () => Promise<void> = () => Promise.resolve();

  constructor(options: ShellOptions) {
    this.#options = options;
    const { home, directory = home, env, translation } = options;
    mkdirSync(home, { recursive: true });
    const translationFile = join(home, '.translation');
    writeFileSync(translationFile, `${translation.join('\n')}\n`);
    const own = {
      PATH: `${join(import.meta.dirname, 'bin')}:${process.env['PATH']}`,
      HOME: home,
      SHELL_STATE: join(home, '.state'),
      TRANSLATION: translationFile,
    };
    this.#place = { cwd: directory, env: { ...own, ...env } };
  }

  /** A second terminal of the same person: what runs in one goes on while the other is used. */
  beside(): Shell {
    return new Shell(this.#options);
  }

  /** @throws with what it printed, when a command of `script` fails */
  async run(script: string): Promise<void> {
    await execute('bash', wordsFor(script), { ...this.#place, timeout: PATIENCE_MS });
  }

  /** Runs what does not end by itself, and waits for its greeting. What ran before is interrupted. */
  async serve(script: string): Promise<void> {
    await this.interrupt();
    const child = spawn('bash', wordsFor(script), { ...this.#place, detached: true });
    const ended = once(child, 'close');
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text: string) => (output += text));
    this.#interrupt = async () => {
      // As a terminal does it: everything that runs in the foreground is told.
      if (child.exitCode === null) process.kill(-Number(child.pid), 'SIGINT');
      await ended;
    };
    await until(`${script} greets`, () => {
      if (child.exitCode !== null) throw new Error(`it ended:\n${output}`);
      return GREETED.test(output);
    });
  }

  /** Ctrl-C */
  async interrupt(): Promise<void> {
    await this.#interrupt();
    this.#interrupt = () => Promise.resolve();
  }
}

function wordsFor(script: string): readonly string[] {
  return ['--norc', '-euo', 'pipefail', '-c', RUN, 'page', script];
}
