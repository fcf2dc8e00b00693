/** Writes the leader's training settings to the log, so that every node and every replay uses the same thresholds. */
import { isDeepStrictEqual } from 'node:util';
import { rulesInForce } from '../../projections/state-machine/rules.ts';
import {
  type Thresholds,
  thresholdsIn,
  TRAINING_SINCE,
} from '../../projections/training/training-table.ts';
import type { Group } from '../../protocols/group/group.ts';
import { Loop } from '../../base/loop.ts';
import { realClock } from '../../base/real-clock.ts';

/** The retry interval after a rejected proposal. */
const RETRY_MS = 5_000;
/** Entry types after which this node may have to write its settings. */
const OCCASIONS: ReadonlySet<string> = new Set(['no_op', 'raise_rules_version']);

/** Creates the loop that writes the thresholds. The caller must start it. */
export function createThresholdsLoop(main: Group, thresholds: Thresholds): Loop {
  const run = async (): Promise<void> => {
    // The loop is poked while an entry is being applied, and proposing is not allowed at that point.
    await Promise.resolve();
    const { tables } = main.machine;
    if (!main.isLeader || rulesInForce(tables) < TRAINING_SINCE) return;
    if (isDeepStrictEqual(thresholds, { ...thresholdsIn(tables) })) return;
    await main.propose(
      { type: 'set_training_thresholds', data: thresholds, actor: 'configuration' },
      'control',
    );
  };
  const loop = new Loop({ name: 'training thresholds', clock: realClock, interval: RETRY_MS, run });
  main.onApplied(({ entry }) => {
    if (OCCASIONS.has(entry.type)) loop.poke();
  });
  return loop;
}
