/**
 * The directory of a campaign: its records, and the cluster that the next campaign resumes.
 *
 * ```
 *  campaign.json                          the number of nodes, and their addresses
 *  history.ndjson, history-2.ndjson, …    the clients' requests and responses, one file per campaign
 *  faults.ndjson, series.ndjson           faults and measurements of all campaigns
 *  node-1.log, …, node-1/data, …          the output and data of each node
 * ```
 */
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { NetworkName } from './network.ts';

/** The size and addresses of a cluster. The log stores the addresses, so a resumed cluster must use the same ones. */
export interface Foundation {
  readonly nodes: number;
  readonly network: NetworkName;
  readonly ports?: readonly number[];
  readonly subnet?: string;
}

const HISTORY = /^history(-\d+)?\.ndjson$/;
const FOUNDATION = 'campaign.json';

export class CampaignDirectory {
  readonly path: string;
  /** Undefined before the first campaign. */
  readonly foundation: Foundation | undefined;
  /** Which campaign this is, from 1. */
  readonly round: number;

  private constructor(path: string, foundation: Foundation | undefined, round: number) {
    this.path = path;
    this.foundation = foundation;
    this.round = round;
  }

  static async open(path: string): Promise<CampaignDirectory> {
    const files = await readdir(path);
    const before = files.filter((name) => HISTORY.test(name)).length;
    if (!files.includes(FOUNDATION)) return new CampaignDirectory(path, undefined, before + 1);
    const foundation = JSON.parse(await readFile(join(path, FOUNDATION), 'utf8')) as Foundation;
    return new CampaignDirectory(path, foundation, before + 1);
  }

  async found(foundation: Foundation): Promise<void> {
    await writeFile(this.file(FOUNDATION), `${JSON.stringify(foundation)}\n`);
  }

  file(name: string): string {
    return join(this.path, name);
  }

  /** The history file of this campaign. */
  get history(): string {
    return this.#historyOf(this.round);
  }

  /** The history files of earlier campaigns, oldest first. */
  get histories(): readonly string[] {
    return Array.from({ length: this.round - 1 }, (_, at) => this.#historyOf(at + 1));
  }

  #historyOf(round: number): string {
    return this.file(round === 1 ? 'history.ndjson' : `history-${round}.ndjson`);
  }
}
