/**
 * Whether the log of this node goes on from an older copy, and so begins a new history (`projections/machine/histories.ts`).
 *
 * ```
 *  the store was put here from a copy ─┐
 *  it has no mark of its place ────────┤
 *  started with --restored ────────────┴▶ pending ─┬─ leads main ───────▶ begin_history comes first in its term ─┐
 *                                                  └─ follows a leader that has all it ever confirmed ────────────┴▶ settled
 * ```
 *
 * A directory that was only moved has lost nothing: then every cursor is at or below the entry where the histories part,
 * and goes on. So to take a move for a copy does no harm.
 *
 * Every build that knows rules version 2 marks the place. So an unmarked store with these rules was repaired, or copied
 * without its mark. With older rules it is a store of release 0.1.0, and begins nothing.
 *
 * Other groups follow `main`: whoever leads one that was there before the newest history of `main` begins one, too. A
 * group may elect its leader before `main` does. A node that is still pending therefore begins one in each group that it leads.
 */
import { randomUUID } from 'node:crypto';
import type { Logger } from 'pino';
import type { Config } from '../config/config.ts';
import type { GroupId } from '../log/format/group.ts';
import type { Log } from '../log/log.ts';
import {
  markPlace,
  type Origin,
  originOf,
  type PlacedStore,
} from '../log/recovery/copy-detector.ts';
import {
  baseHistory,
  HISTORIES,
  historyOfGroup,
  historyOfGroupIn,
  type NewHistory,
} from '../projections/machine/histories.ts';
import type { ReadonlyTables } from '../projections/machine/projection.ts';
import { rulesInForce } from '../projections/machine/rules.ts';
import type { Group } from '../protocols/group/group.ts';
import type { Check } from '../protocols/membership/checks.ts';

const MAIN = { id: 'main', incarnation: 0 } as const;

export interface NewHistoriesOptions {
  readonly config: Pick<Config, 'dataDir' | 'restored' | 'cluster'>;
  readonly log: Pick<Log, 'identity' | 'bounds' | 'beforeClose'>;
  readonly logger: Pick<Logger, 'info' | 'warn'>;
}

export class NewHistories implements Check {
  readonly #options: NewHistoriesOptions;
  readonly #history = randomUUID();
  readonly #origin: Origin;
  #isPending: boolean;
  #main: Group | undefined;

  private constructor(options: NewHistoriesOptions, origin: Origin) {
    this.#options = options;
    this.#origin = origin;
    this.#isPending = origin !== 'here';
  }

  /** Looks where the store is, before anything is written to it. */
  static async examine(options: NewHistoriesOptions): Promise<NewHistories> {
    const { log } = options;
    const origin = log.bounds(MAIN).last > 0 ? await examinedOrigin(options) : 'here';
    const histories = new NewHistories(options, origin);
    await histories.#mark();
    log.beforeClose(() => histories.#renew());
    return histories;
  }

  /** For the group `main`. */
  readonly ofMain = (tables: ReadonlyTables): NewHistory | undefined => {
    if (!this.#begins(tables)) return undefined;
    const { config, log } = this.#options;
    const isAlone = config.cluster === undefined;
    return {
      history: this.#history,
      base: baseHistory(log.identity.clusterId, MAIN),
      // Nobody goes back to the last release with a log that was put back on purpose.
      raisesRules: isAlone && config.restored && rulesInForce(tables) < 2,
    };
  };

  /** For any other group. */
  ofGroup(id: GroupId): (tables: ReadonlyTables) => NewHistory | undefined {
    return (tables) => {
      const { clusterId } = this.#options.log.identity;
      const history = this.#wantedIn(id);
      if (history === undefined || tables.of(HISTORIES).get(history) !== undefined)
        return undefined;
      return { history, base: baseHistory(clusterId, id), raisesRules: rulesInForce(tables) < 2 };
    };
  }

  #wantedIn(id: GroupId): string | undefined {
    const main = this.#main?.machine.tables;
    return this.#isAheadOf(main) ? historyOfGroupIn(this.#history, id) : historyOfGroup(main, id);
  }

  /** Whether `main` may still begin a history that this node has not seen. */
  #isAheadOf(main: ReadonlyTables | undefined): boolean {
    return this.#isPending && main !== undefined && rulesInForce(main) >= 2;
  }

  /** The group is open. */
  async follow(main: Group): Promise<void> {
    this.#main = main;
    await this.look();
  }

  /** Settled once this node has what a leader had committed in its term, and that is where a new history begins. */
  async look(): Promise<void> {
    const main = this.#main;
    if (!this.#isPending || main === undefined || !(await isCurrent(main))) return;
    this.#isPending = false;
    this.#tell(main);
    await this.#mark();
  }

  #begins(tables: ReadonlyTables): boolean {
    return this.#isPending && (this.#origin === 'copied' || rulesInForce(tables) >= 2);
  }

  #tell({ machine, isLeader }: Group): void {
    const { logger } = this.#options;
    const begun = machine.tables.of(HISTORIES).get(this.#history);
    if (begun !== undefined) logger.warn(begun, 'history_begun');
    else if (isLeader && this.#origin === 'copied') logger.warn(NOT_BEGUN, 'history_not_begun');
  }

  /** A copy that was taken during this run holds the mark of its start. One that was put here meanwhile stays a copy. */
  async #renew(): Promise<void> {
    const origin = await originOf(placeOf(this.#options)).catch(() => undefined);
    if (origin === 'here') await this.#mark();
  }

  /** Where the disk does not take it, the next start looks again. */
  async #mark(): Promise<void> {
    if (this.#isPending) return;
    await markPlace(placeOf(this.#options)).catch((err: unknown) =>
      this.#options.logger.warn({ err }, 'location_marker_not_written'),
    );
  }
}

/** Whether it has applied what its leader had committed. */
async function isCurrent(main: Group): Promise<boolean> {
  if (main.leader === undefined) return false;
  const point = await main.read();
  return point.kind === 'at' && main.machine.position.index >= point.index;
}

async function examinedOrigin(options: NewHistoriesOptions): Promise<Origin> {
  const { config, logger } = options;
  if (config.restored) return 'copied';
  const origin = await originOf(placeOf(options));
  if (origin === 'copied') logger.info({ directory: config.dataDir }, 'directory_was_copied');
  return origin;
}

const NOT_BEGUN = {
  reason: 'the upgrade of this cluster is not finished: finish it, and start with --restored',
};

function placeOf({ config, log }: NewHistoriesOptions): PlacedStore {
  return { directory: config.dataDir, storeId: log.identity.storeId };
}
