/** Starts and stops gates and managers. Each is a process with its own access token. */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { join } from 'node:path';
import type { Part } from './party-process.ts';

const PROGRAM = join(import.meta.dirname, 'party-process.ts');

export interface PartyStart {
  readonly part: Part;
  readonly token: string;
  /** The directory for the log file of the process. */
  readonly folder: string;
}

export class PartyProcess {
  readonly part: Part;
  readonly output: string;
  /** The URL at which a gate accepts submissions. Empty for a manager. */
  readonly address: string;
  readonly #child: ChildProcess;
  #isEnding = false;

  private constructor({ part }: PartyStart, started: readonly [ChildProcess, string, string]) {
    this.part = part;
    [this.#child, this.output, this.address] = started;
  }

  /** Starts the process, and resolves when it is ready. */
  static async start(start: PartyStart): Promise<PartyProcess> {
    const { part, token, folder } = start;
    const output = join(folder, `${part.name}.log`);
    const file = openSync(output, 'a');
    const child = fork(PROGRAM, {
      stdio: ['ignore', file, file, 'ipc'],
      // Ctrl-C must reach only the demo, which then stops this child.
      detached: true,
      env: { ...process.env, PARTY: JSON.stringify(part), QUORATE_TOKEN: token },
    });
    closeSync(file);
    const ended = once(child, 'exit').then(() => {
      throw new Error(`${part.name} ended at its start; see ${output}`);
    });
    const [{ address }] = (await Promise.race([once(child, 'message'), ended])) as [
      { readonly address: string },
    ];
    return new PartyProcess(start, [child, output, address]);
  }

  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Throws if the process exited without a call of `kill`. */
  throwIfFailed(): void {
    if (!this.isRunning && !this.#isEnding)
      throw new Error(`${this.part.name} failed; see ${this.output}`);
  }

  /** Sends SIGKILL, and waits for the exit. */
  async kill(): Promise<void> {
    this.#isEnding = true;
    if (!this.isRunning) return;
    const exited = once(this.#child, 'exit');
    this.#child.kill('SIGKILL');
    await exited;
  }
}
