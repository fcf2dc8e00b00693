/**
 * Runs the worker's command for one item, and returns only when all processes of the item are gone.
 *
 * ```
 *  item ─▶ stdin, QUORATE_WORK_… ─▶ command ─▶ exit 0 ─▶ the result file or the last line of stdout is the result
 *                                          ├─▶ the worker is stopping ─▶ the item is given back
 *                                          └─▶ else ───▶ the item fails, with the tail of stderr
 *  abort signal, or exit ─▶ SIGTERM ─▶ grace ─▶ SIGKILL, both to every process of the item
 * ```
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { devNull } from 'node:os';
import { join } from 'node:path';
import { sleepUnlessAborted } from '../../base/sleep.ts';
import {
  type ClaimedWork,
  type WorkContext,
  WorkFailure,
  WorkStopped,
} from '../../client/client.ts';
import type { Milliseconds } from '../../base/time.ts';
import { escapeControls } from '../../base/terminal-text.ts';
import { CommandProcess } from './command-process.ts';
import { writeDependencies } from './dependencies-file.ts';
import { ItemOutput } from '../output/item-output.ts';
import { readResultFile, type Result, resultOfLine, resultOfText } from './item-result.ts';
import type { Line } from '../output/last-line.ts';
import type { OutputStore } from '../output/output-store.ts';
import { ProcessFamily, type ProcessHost } from './process-family.ts';
import { MARK_VARIABLE, type Marker } from './process-mark.ts';
import { watchProgress } from '../output/progress-file.ts';
import type { Redactor } from '../output/secrets.ts';
import type { Watchdog } from './watchdog.ts';
import type { WorkerOutput } from './worker-output.ts';

export interface ItemCommand {
  readonly words: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly variablesFor: (gpus: readonly number[]) => NodeJS.ProcessEnv;
  readonly graceMs: Milliseconds;
  /** Candidate parents for the folder of the result and progress files. The worker uses the first writable one. */
  readonly temporaryFolders: readonly string[];
  readonly output: Omit<WorkerOutput, 'close'>;
  readonly store: Pick<OutputStore, 'open'>;
  readonly redactor: Redactor;
  readonly host: ProcessHost;
  readonly marker: Marker;
  readonly watchdog: Pick<Watchdog, 'watch' | 'markExited' | 'forget' | 'signalled'>;
}

type ItemContext = Pick<WorkContext, 'signal' | 'draining' | 'gpus' | 'markFinished' | 'progress'> &
  Partial<Pick<WorkContext, 'dependencies'>>;

/** The endings of a command that did not catch SIGTERM, SIGINT or SIGHUP, or of a shell that reports this. */
const TERMINATED = /^(?:ended by SIG(?:TERM|INT|HUP)|exit code (?:143|130|129))$/;
/** How long after the exit of a command a signal to the worker counts as the same stop. */
const SAME_STOP_MS = { terminated: 2_000, other: 250 } as const;
const WAIT_SHARE = 0.1;
/** The interval of scans while the command runs, if the mark is only in the environment. */
const TRACK_MS: Milliseconds = 1_000;

/**
 * Runs the command to completion, and returns the item's result.
 * @throws WorkFailure if the command does not exit with 0.
 * @throws WorkStopped if the command ended because the worker is being stopped.
 */
export async function runItem(
  command: ItemCommand,
  item: ClaimedWork,
  context: ItemContext,
): Promise<Result> {
  const output = new ItemOutput({
    ...command,
    work_id: item.work_id,
    writer: command.store.open(item),
    clock: command.host.clock,
  });
  const folder = await makeFolder(command.temporaryFolders);
  const mark = command.marker.next();
  try {
    const dependenciesFile = await writeDependencies(item, context, folder);
    context.signal.throwIfAborted();
    return await new ItemRun({
      command,
      item,
      context,
      mark,
      folder,
      output,
      dependenciesFile,
    }).finish();
  } finally {
    output.close();
    if (folder !== undefined) await rm(folder, { recursive: true }).catch(() => undefined);
    command.watchdog.forget(mark);
  }
}

async function makeFolder([parent, ...others]: readonly string[]): Promise<string | undefined> {
  if (parent === undefined) return undefined;
  return mkdtemp(join(parent, 'quorate-item-')).catch(() => makeFolder(others));
}

interface ItemSetup {
  readonly command: ItemCommand;
  readonly item: ClaimedWork;
  readonly context: ItemContext;
  readonly mark: string;
  readonly folder: string | undefined;
  readonly output: ItemOutput;
  readonly dependenciesFile: string | undefined;
}

class ItemRun {
  readonly #setup: ItemSetup;
  readonly #resultFile: string | undefined;
  readonly #progressFile: string | undefined;
  readonly #process: CommandProcess;
  readonly #family: ProcessFamily;
  #stopping: Promise<void> | undefined;

  constructor(setup: ItemSetup) {
    const { command, item, mark, folder, output } = setup;
    this.#setup = setup;
    this.#resultFile = folder === undefined ? undefined : join(folder, 'result.json');
    this.#progressFile = folder === undefined ? undefined : join(folder, 'progress');
    this.#process = new CommandProcess({
      words: command.marker.wrap(mark, command.words),
      env: this.#environment(),
      input: `${JSON.stringify(item)}\n`,
      output,
      clock: command.host.clock,
    });
    const { pid, outputs } = this.#process;
    this.#family = new ProcessFamily(command.host, mark, pid === undefined ? [] : [pid]);
    command.watchdog.watch({ mark, leader: pid, folder }, outputs);
  }

  async finish(): Promise<Result> {
    const { command, output } = this.#setup;
    const startedAt = command.host.clock.monotonic();
    const ending = await this.#waitForExit();
    const [line, isInterrupted] = await Promise.all([
      this.#process.readLastLine(),
      this.#isInterrupted(ending, command.host.clock.monotonic() - startedAt),
    ]);
    const reason = output.readError();
    await this.#removeLeftovers(ending, isInterrupted);
    if (isInterrupted) throw new WorkStopped('draining', 'this worker is stopping');
    if (ending === undefined) return this.#readResult(line);
    throw new WorkFailure(`${ending}\n${reason}`.trim());
  }

  async #removeLeftovers(ending: string | undefined, isInterrupted: boolean): Promise<void> {
    const { context } = this.#setup;
    // The other processes probably got the same signal, and a second one could cut their saving short.
    if (isInterrupted && ending !== undefined)
      await this.#family.waitWhile(() => !context.signal.aborted);
    await this.#stop();
    await this.#process.close();
  }

  #environment(): NodeJS.ProcessEnv {
    const { command, item, context, mark } = this.#setup;
    return {
      // Python buffers output to a pipe in blocks.
      PYTHONUNBUFFERED: '1',
      ...command.env,
      QUORATE_WORK_ID: item.work_id,
      QUORATE_WORK_TYPE: item.work_type,
      QUORATE_WORK_QUEUE: item.queue,
      QUORATE_WORK_ATTEMPT: String(item.attempt),
      QUORATE_WORK_TOKEN: String(item.token),
      QUORATE_DEPENDENCIES_FILE: this.#setup.dependenciesFile,
      QUORATE_RESULT_FILE: this.#resultFile,
      // A command that writes to the variable must not fail for want of a folder.
      QUORATE_PROGRESS_FILE: this.#progressFile ?? devNull,
      [MARK_VARIABLE]: mark,
      ...command.variablesFor(context.gpus),
    };
  }

  async #waitForExit(): Promise<string | undefined> {
    const { command, context, mark } = this.#setup;
    const exited = new AbortController();
    context.signal.addEventListener('abort', () => void this.#stop(), { signal: exited.signal });
    if (!command.marker.usesLimit) void this.#track(exited.signal);
    this.#watchProgress(exited.signal);
    const ending = await this.#process.exited;
    exited.abort();
    // A lost lease or the end of a drain must not discard the result while output and leftovers are awaited.
    if (ending === undefined) context.markFinished?.();
    command.watchdog.markExited(mark);
    return ending;
  }

  #watchProgress(exited: AbortSignal): void {
    const { command, context } = this.#setup;
    const parts = {
      clock: command.host.clock,
      redactor: command.redactor,
      report: context.progress,
    };
    if (this.#progressFile !== undefined)
      void watchProgress({ path: this.#progressFile, ...parts }, exited);
  }

  /** Records descendants while their parents live, so that they are found later even without a mark. */
  async #track(exited: AbortSignal): Promise<void> {
    const { clock } = this.#setup.command.host;
    while (await sleepUnlessAborted(clock, TRACK_MS, exited)) await this.#family.scan();
  }

  /**
   * Reports whether the command ended because a service manager signalled it along with the worker. The worker may see
   * the exit before its own signal. Exit code 0 counts only if the watchdog was signalled too, because a command may
   * also finish its work during a drain.
   */
  async #isInterrupted(ending: string | undefined, ranMs: Milliseconds): Promise<boolean> {
    const { command, context } = this.#setup;
    if (ending !== undefined) {
      const delay = TERMINATED.test(ending) ? SAME_STOP_MS.terminated : SAME_STOP_MS.other;
      return this.#abortsWithin(delay, context.draining);
    }
    // The wait is a small share of the run time, so that short items are not slowed down.
    const delay = Math.min(SAME_STOP_MS.other, ranMs * WAIT_SHARE);
    return (
      (await this.#abortsWithin(delay, context.draining)) &&
      this.#abortsWithin(SAME_STOP_MS.other, command.watchdog.signalled)
    );
  }

  async #abortsWithin(delay: Milliseconds, signal: AbortSignal): Promise<boolean> {
    // If the worker has stopped the command itself, the reason of the abort decides what becomes of the item.
    if (this.#stopping !== undefined) return false;
    return !(await sleepUnlessAborted(this.#setup.command.host.clock, delay, signal));
  }

  #stop(): Promise<void> {
    return (this.#stopping ??= this.#family.stop(this.#setup.command.graceMs, (pids) =>
      this.#warn(
        `SIGKILL has not ended process ${pids.join(', ')}; the item keeps its slot and GPUs until you end it or restart the machine`,
      ),
    ));
  }

  async #readResult(line: Line): Promise<Result> {
    const { redactor } = this.#setup.command;
    const parts = { redactor, warn: (problem: string) => this.#warn(problem) };
    const text = this.#resultFile === undefined ? '' : await readResultFile(this.#resultFile);
    return text === ''
      ? resultOfLine(line, parts)
      : resultOfText(text, 'QUORATE_RESULT_FILE', parts);
  }

  #warn(problem: string): void {
    const { command, item } = this.#setup;
    command.output.tell(`${item.work_id} warning: ${escapeControls(problem)}`);
  }
}
