/** What the commands share that print until they are stopped: `log follow`, and lists with `--watch`. */
import { escapeControls } from '../../base/terminal-text.ts';
import { QuorateError } from '../../client/client.ts';
import { EXIT, type Exit } from './exit.ts';
import type { Screen } from './screen.ts';

/** Runs `work` with a signal that SIGINT and SIGTERM abort. Being stopped is a success. */
export async function runUntilStopped(work: (signal: AbortSignal) => Promise<void>): Promise<Exit> {
  const stop = new AbortController();
  // The process exits after this command, so the listeners need not be removed.
  for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, () => stop.abort());
  try {
    await work(stop.signal);
  } catch (error) {
    if (!stop.signal.aborted) throw error;
  }
  return EXIT.fine;
}

/** A sealed group has been printed to its end, which is a success. Any other error is thrown again. */
export function reportSeal(screen: Screen, error: unknown): void {
  if (!(error instanceof QuorateError) || error.code !== 'sealed') throw error;
  screen.printStderr(`${escapeControls(error.detail)}.`);
}

/** Reports on stderr why a stream reconnects, once for each address and cause during an outage. */
export class OutageNotes {
  readonly #screen: Screen;
  readonly #reported = new Set<string>();

  constructor(screen: Screen) {
    this.#screen = screen;
  }

  readonly onRetry = ({ code, detail }: QuorateError, url: string): void => {
    const cause = `${url} ${code}`;
    if (this.#reported.has(cause)) return;
    this.#reported.add(cause);
    const text = detail.startsWith(url) ? detail : `${url}: ${detail}`;
    this.#screen.printStderr(`${escapeControls(text)}. Trying again.`);
  };

  /** Call whenever the stream delivers. */
  served(): void {
    if (this.#reported.size > 0) this.#screen.printStderr('Connected again.');
    this.#reported.clear();
  }
}
