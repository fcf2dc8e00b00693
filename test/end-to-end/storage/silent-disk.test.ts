/** A disk that does not answer: its node leads no longer, says so, and goes on when the disk does. */
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import { lacks } from '../../support/processes/machine-permits.ts';
import { startOnDisks } from '../durability/node-disks.ts';

test.skipIf(lacks('loop mounts'))(
  'B16: a leader whose disk hangs hands over and says why, is not ready, and follows when the disk answers again',
  async () => {
    const { cluster, disks } = await startOnDisks('a', 'b', 'c');
    const leader = await cluster.leader();
    const other = cluster.ids.find((id) => id !== leader)!;
    await cluster.write(other);
    const hung = cluster.node(leader);
    await disks.get(leader)!.freeze();
    // The others have it on their disks, and that is enough.
    await cluster.write(other);
    await until('another leads, and says why', async () => {
      const { last_election: why } = await connect(cluster.node(other).url).cluster.raft();
      return JSON.stringify(why).includes(`by ${leader}: its disk does not answer`);
    });
    await cluster.write(other);
    await until('it is said', () => hung.output.includes('"msg":"disk_does_not_answer"'));
    await expect(connect(hung.url).cluster.ready()).rejects.toMatchObject({
      status: 503,
      detail: expect.stringContaining('its disk does not answer'),
    });
    await disks.get(leader)!.thaw();
    await until('it is over', () => hung.output.includes('"msg":"disk_answers_again"'));
    await cluster.ready(leader);
    await cluster.agreed();
  },
);
