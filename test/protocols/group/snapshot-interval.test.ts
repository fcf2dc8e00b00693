/** What RAFT_SNAPSHOT_INTERVAL promises. */
import { expect, test } from 'vitest';
import { addMany, hosted, memoryDisk } from '../../support/protocols/hosted-group.ts';

test.each([
  [true, [1, 1, 2]],
  [false, [0, 0, 0]],
])(
  'with a set interval (%s), one entry makes a snapshot due, and its state root does not',
  async (snapshotsEveryInterval, expected) => {
    const { group } = await hosted(await memoryDisk(), { snapshotsEveryInterval });
    const taken: number[] = [];
    for (const entries of [1, 0, 1]) {
      await addMany(group, entries);
      await group.snapshots.takeIfDue();
      taken.push(group.snapshotStatus.taken);
    }
    expect(taken).toEqual(expected);
  },
);
