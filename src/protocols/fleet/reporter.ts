/**
 * The sending side of heartbeats. It reports the node's load on every beat and registers the node's resources once.
 *
 * ```
 *  beat ─▶ report ─┬─ heard ────────▶ register, on the first beat only
 *                  ├─ unknown-node ─▶ register, then report again
 *                  └─ taken: another machine has the name, so its registration is left unchanged
 * ```
 *
 * Agents, workers and voters all use this class. They differ only in how they reach the service.
 */
import type { HeartbeatResult } from './fleet.ts';
import { forOlderNodes, type Load, type Report } from './report.ts';

/** How many reports leave out the newer fields after a node has refused them. Ten minutes at the default interval. */
export const OLDER_REPORTS = 120;

export interface ReporterOptions {
  /** The machine name and process id included in every report. */
  readonly origin: Pick<Report, 'machine' | 'process'>;
  readonly load: () => Promise<Load>;
  /**
   * Registers the node.
   * @throws if the service rejects the registration
   */
  readonly register: () => Promise<void>;
  readonly report: (report: Report) => Promise<HeartbeatResult>;
}

export class Reporter {
  readonly #options: ReporterOptions;
  #isRegistered = false;
  #olderReportsLeft = 0;

  constructor(options: ReporterOptions) {
    this.#options = options;
  }

  async beat(): Promise<HeartbeatResult> {
    const heard = await this.#sendReport({ leaves: false });
    if (heard.kind === 'unknown-node') return this.#registerAndReport();
    if (heard.kind === 'heard' && !this.#isRegistered) await this.#register();
    return heard;
  }

  /** Reports a graceful shutdown of this process. Does nothing if the process never registered. */
  async leave(): Promise<void> {
    if (this.#isRegistered) await this.#sendReport({ leaves: true });
  }

  async #registerAndReport(): Promise<HeartbeatResult> {
    await this.#register();
    return this.#sendReport({ leaves: false });
  }

  async #register(): Promise<void> {
    await this.#options.register();
    this.#isRegistered = true;
  }

  async #sendReport(part: Pick<Report, 'leaves'>): Promise<HeartbeatResult> {
    const { origin, load, report } = this.#options;
    const full = { ...origin, ...part, load: await load() };
    if (this.#olderReportsLeft > 0) {
      this.#olderReportsLeft--;
      return report(forOlderNodes(full));
    }
    return report(full).catch((error: unknown) => {
      if (full.load.gpu_memory_percent === undefined || !isInvalid(error)) throw error;
      this.#olderReportsLeft = OLDER_REPORTS;
      return report(forOlderNodes(full));
    });
  }
}

function isInvalid(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'validation-failed';
}
