/** Implements `quorate work logs`. The output goes to stdout, and remarks on it go to stderr. */
import type { QuorateError, WorkOutput } from '../../client/client.ts';
import type { Service } from '../terminal/connection.ts';
import type { ConnectionFlags, OutputFlags } from '../terminal/declare.ts';
import { CommandError, EXIT, type Exit } from '../terminal/exit.ts';
import { plainText } from '../../worker/output/job-text.ts';
import { formatCount, formatSize } from '../terminal/layout.ts';
import type { Screen } from '../terminal/screen.ts';
import { escapeControls, formatJson } from '../../base/terminal-text.ts';

export interface LogsFlags extends ConnectionFlags, OutputFlags {
  readonly follow?: true;
  readonly attempt?: number;
  readonly tail?: number;
}

export async function printLogs(
  { client, call, screen }: Service,
  flags: LogsFlags,
  work_id: string,
): Promise<Exit> {
  const { follow, attempt, tail, output } = flags;
  const remarks = new Remarks(screen, flags);
  const onInterruption = (error: QuorateError): void => remarks.say(error.detail);
  const parts = client.work.logs(work_id, { follow, attempt, tail, onInterruption }, call);
  for await (const part of parts) {
    remarks.before(part);
    // A worker sends plain text, but whoever has its token could send anything.
    await screen.write(output === 'table' ? textOf(part) : `${formatJson(part)}\n`);
    remarks.after(part);
  }
  return EXIT.fine;
}

/** The mark of a gap is part of the output, so that a copy in a file does not pass for complete. */
function textOf({ skipped, text }: WorkOutput): string {
  const cut = `[${formatSize(skipped)} of output were cut here: the worker's --output-limit was reached, or its disk was full or slow]\n`;
  return `${skipped > 0 ? cut : ''}${plainText(text)}`;
}

class Remarks {
  readonly #screen: Screen;
  readonly #flags: LogsFlags;
  #last = '';
  /** The attempt of the last part that had begun. */
  #attempt = 0;

  constructor(screen: Screen, flags: LogsFlags) {
    this.#screen = screen;
    this.#flags = flags;
  }

  /** Prints a remark, unless it repeats the one before. */
  say(remark: string): void {
    if (remark !== this.#last) this.#screen.printStderr(`quorate: ${escapeControls(remark)}`);
    this.#last = remark;
  }

  /** @throws CommandError if the attempt has not begun, and there is nothing to wait for. */
  before(part: WorkOutput): void {
    if (part.node_id === null) return this.#notBegun(part);
    if (part.attempt !== this.#attempt) this.#introduce(part);
    this.#attempt = part.attempt;
    if (part.text !== '') this.#last = '';
  }

  after({ work_id, next, status }: WorkOutput): void {
    if (this.#flags.follow === true && next === null && status !== null)
      this.say(`${work_id} is ${status}`);
  }

  #introduce({ work_id, attempt, attempts, node_id, size }: WorkOutput): void {
    const name = `attempt ${attempt} of ${work_id} on ${node_id}`;
    if (this.#flags.follow === true) this.say(name);
    else if (size === 0) this.say(`${name} has printed nothing`);
    else if (attempts > 1) this.say(`${name}; --attempt 1 to ${attempts} selects another`);
  }

  #notBegun(part: WorkOutput): void {
    const { work_id, status, attempt, next } = part;
    if (next !== null && this.#flags.follow === true)
      this.say(`waiting for attempt ${attempt} of ${work_id}, which is ${status}`);
    else if (this.#attempt === 0) throw new CommandError(EXIT.finding, describeMissing(part));
  }
}

function describeMissing({ work_id, status, attempts, attempt, next }: WorkOutput): string {
  const state = `${work_id} is ${status ?? 'gone'} after ${formatCount(attempts, 'attempt')}`;
  const remedy =
    next === null
      ? `\`quorate why work ${work_id}\` shows what happened`
      : `\`quorate work logs -f\` waits for it`;
  return escapeControls(`${state}, so attempt ${attempt} has no output; ${remedy}`);
}
