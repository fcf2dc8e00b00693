/**
 * The side of a node that reports: it says again and again how loaded it is, and registers what it has at the first time.
 *
 * ```
 *  beat ─▶ report ─┬─ heard ─▶ the first time: register
 *                  ├─ unknown-node ──────────▶ register, and report again
 *                  └─ taken: another machine has the name, and nothing of it is overwritten
 * ```
 *
 * Agents, workers and voters report alike; they differ in how they reach the service.
 */
import type { Heard } from './fleet.ts';
import type { Load, Report } from './report.ts';

export interface ReporterOptions {
  /** The machine and the process, as reports name them. */
  readonly origin: Pick<Report, 'machine' | 'process'>;
  readonly load: () => Promise<Load>;
  /** Makes the node known. @throws where the service refuses */
  readonly register: () => Promise<void>;
  readonly report: (report: Report) => Promise<Heard>;
}

export class Reporter {
  readonly #options: ReporterOptions;
  #isRegistered = false;

  constructor(options: ReporterOptions) {
    this.#options = options;
  }

  async beat(): Promise<Heard> {
    const heard = await this.#say({ leaves: false });
    if (heard.kind === 'unknown-node') return this.#introduce();
    if (heard.kind === 'heard' && !this.#isRegistered) await this.#register();
    return heard;
  }

  /** Says that this process stops on purpose, unless nobody knows of it. */
  async leave(): Promise<void> {
    if (this.#isRegistered) await this.#say({ leaves: true });
  }

  async #introduce(): Promise<Heard> {
    await this.#register();
    return this.#say({ leaves: false });
  }

  async #register(): Promise<void> {
    await this.#options.register();
    this.#isRegistered = true;
  }

  async #say(part: Pick<Report, 'leaves'>): Promise<Heard> {
    const { origin, load, report } = this.#options;
    return report({ ...origin, ...part, load: await load() });
  }
}
