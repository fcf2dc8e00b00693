/**
 * Detects whether this node's log was restored from an older copy and must therefore begin a new history
 * (`projections/state-machine/histories.ts`).
 *
 * ```
 *  the store was copied here ──────────┐
 *  the store has no location marker ───┤
 *  started with --restored ────────────┴▶ pending ─┬─ leads main ───────▶ begin_history comes first in its term ─┐
 *                                                  └─ follows a leader that has all entries it acknowledged ─────┴▶ settled
 * ```
 *
 * Mistaking a moved directory for a copy is harmless. A move loses no entries, so every cursor is at or below the entry
 * where the histories diverge and stays valid.
 *
 * Every build that supports rules version 2 writes the location marker. An unmarked store with these rules was
 * therefore repaired, or copied without its marker. An unmarked store with older rules comes from release 0.1.0 and
 * begins no history.
 *
 * Other groups follow `main`. If a group predates the newest history of `main`, its leader also begins a new history. A
 * group may elect a leader before `main` does, so a node that is still pending begins a history in each group that it
 * leads.
 */
import { randomUUID } from 'node:crypto';
import type { Logger } from 'pino';
import type { Config } from '../config/config.ts';
import type { GroupId } from '../log/format/group.ts';
import type { Log } from '../log/log.ts';
import {
  recordLocation,
  type Origin,
  originOf,
  type StoreLocation,
} from '../log/recovery/copy-detector.ts';
import {
  baseHistory,
  deriveGroupHistory,
  HISTORIES,
  HISTORIES_SINCE,
  type NewHistory,
  requiredGroupHistory,
} from '../projections/state-machine/histories.ts';
import type { ReadonlyTables } from '../projections/state-machine/projection.ts';
import { rulesInForce } from '../projections/state-machine/rules.ts';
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

  /** Determines the origin of the store. Must run before anything is written to the store. */
  static async examine(options: NewHistoriesOptions): Promise<NewHistories> {
    const { log } = options;
    const origin = log.bounds(MAIN).last > 0 ? await detectOrigin(options) : 'here';
    const histories = new NewHistories(options, origin);
    await histories.#mark();
    log.beforeClose(() => histories.#renew());
    return histories;
  }

  /** Returns the history that `main` must begin, if any. */
  readonly ofMain = (tables: ReadonlyTables): NewHistory | undefined => {
    if (!this.#begins(tables)) return undefined;
    const { config, log } = this.#options;
    const isAlone = config.cluster === undefined;
    return {
      history: this.#history,
      base: baseHistory(log.identity.clusterId, MAIN),
      // A standalone node that was restored on purpose will not be downgraded, so it may raise the rules version.
      raisesRules: isAlone && config.restored && rulesInForce(tables) < HISTORIES_SINCE,
    };
  };

  /** Returns the equivalent of `ofMain` for another group. */
  ofGroup(id: GroupId): (tables: ReadonlyTables) => NewHistory | undefined {
    return (tables) => {
      const { clusterId } = this.#options.log.identity;
      const history = this.#wantedIn(id);
      if (history === undefined || tables.of(HISTORIES).get(history) !== undefined)
        return undefined;
      return {
        history,
        base: baseHistory(clusterId, id),
        raisesRules: rulesInForce(tables) < HISTORIES_SINCE,
      };
    };
  }

  #wantedIn(id: GroupId): string | undefined {
    const main = this.#main?.machine.tables;
    return this.#isAheadOf(main)
      ? deriveGroupHistory(this.#history, id)
      : requiredGroupHistory(main, id);
  }

  /** Reports whether `main` may still begin a history that this node has not applied. */
  #isAheadOf(main: ReadonlyTables | undefined): boolean {
    return this.#isPending && main !== undefined && rulesInForce(main) >= HISTORIES_SINCE;
  }

  /** Starts tracking `main`, which must be open. */
  async follow(main: Group): Promise<void> {
    this.#main = main;
    await this.check();
  }

  /**
   * Clears the pending state once this node has applied what a leader committed in its term. A new history would have
   * begun by that point.
   */
  async check(): Promise<void> {
    const main = this.#main;
    if (!this.#isPending || main === undefined || !(await isCurrent(main))) return;
    this.#isPending = false;
    this.#logResult(main);
    await this.#mark();
  }

  #begins(tables: ReadonlyTables): boolean {
    return (
      this.#isPending && (this.#origin === 'copied' || rulesInForce(tables) >= HISTORIES_SINCE)
    );
  }

  #logResult({ machine, isLeader }: Group): void {
    const { logger } = this.#options;
    const begun = machine.tables.of(HISTORIES).get(this.#history);
    if (begun !== undefined) logger.warn(begun, 'history_begun');
    else if (isLeader && this.#origin === 'copied') logger.warn(NOT_BEGUN, 'history_not_begun');
  }

  /**
   * Rewrites the marker at shutdown, so that a copy taken during this run has an outdated marker. Does nothing if the
   * store has been replaced by a copy in the meantime.
   */
  async #renew(): Promise<void> {
    const origin = await originOf(placeOf(this.#options)).catch(() => undefined);
    if (origin === 'here') await this.#mark();
  }

  /** Writes the location marker. If the write fails, the next start examines the store again. */
  async #mark(): Promise<void> {
    if (this.#isPending) return;
    await recordLocation(placeOf(this.#options)).catch((err: unknown) =>
      this.#options.logger.warn({ err }, 'location_marker_not_written'),
    );
  }
}

/** Reports whether `main` has applied everything that its leader had committed. */
async function isCurrent(main: Group): Promise<boolean> {
  if (main.leader === undefined) return false;
  const point = await main.read();
  return point.kind === 'at' && main.machine.position.index >= point.index;
}

async function detectOrigin(options: NewHistoriesOptions): Promise<Origin> {
  const { config, logger } = options;
  if (config.restored) return 'copied';
  const origin = await originOf(placeOf(options));
  if (origin === 'copied') logger.info({ directory: config.dataDir }, 'directory_was_copied');
  return origin;
}

const NOT_BEGUN = {
  reason: 'the upgrade of this cluster is not finished: finish it, and start with --restored',
};

function placeOf({ config, log }: NewHistoriesOptions): StoreLocation {
  return { directory: config.dataDir, storeId: log.identity.storeId };
}
