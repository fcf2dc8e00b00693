/** The training settings of the leader become an entry, so that every node and every replay decides with them. */
import { isDeepStrictEqual } from 'node:util';
import { rulesInForce } from '../../projections/machine/rules.ts';
import { type Thresholds, thresholdsIn } from '../../projections/training/training-table.ts';
import type { Group } from '../../protocols/group/group.ts';
import { Loop } from '../../base/loop.ts';
import { realClock } from '../../base/real-clock.ts';

/** The rules version that knows training. */
const RULES_MIN = 2;
/** For a proposal that was not taken. */
const RETRY_MS = 5_000;
/** Entries after which this node may have to write its settings. */
const OCCASIONS: ReadonlySet<string> = new Set(['no_op', 'raise_rules_version']);

/** @returns a loop that is not started yet */
export function thresholdsLoop(main: Group, thresholds: Thresholds): Loop {
  const run = async (): Promise<void> => {
    // A poke comes in the middle of applying, where nothing may be proposed.
    await Promise.resolve();
    const { tables } = main.machine;
    if (!main.isLeader || rulesInForce(tables) < RULES_MIN) return;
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
