/**
 * The power of a whole cluster fails under load: three nodes, three disks, one moment. `TEST_POWER_CUTS_OF_ALL`
 * says how often; a few times show that it works, many are for a night.
 */
import { expect, test } from 'vitest';
import { lacks } from '../../support/processes/machine-permits.ts';
import { auditNode, Ledger, NO_BREACHES } from '../../support/processes/ledger.ts';
import { Load, resolveDoubts } from '../../support/processes/load.ts';
import { random } from '../../seed.ts';
import { cutPower, startOnDisks } from './node-disks.ts';

const CUTS = Number(process.env['TEST_POWER_CUTS_OF_ALL'] ?? 2);
const MS_PER_CUT = 300_000;
/** The power fails after a random number of responses from one node, up to this. */
const RESPONSES_MAX = 300;

test.skipIf(lacks('loop mounts'))(
  'I1, I4, I7: the power of three nodes fails at once, again and again: one of them leads, nothing acknowledged is lost, nothing is done twice',
  async () => {
    const { cluster, disks } = await startOnDisks('a', 'b', 'c');
    // The founding of the cluster is durable long before the power fails.
    for (const disk of disks.values()) await disk.sync();
    const ledger = new Ledger();
    for (let cut = 0; cut < CUTS; cut++) {
      const loads = await Promise.all(
        cluster.urls.map((url) => Load.start(url, { ledger, http: 1, pipelined: 4 })),
      );
      const responses = 1 + Math.floor(random() * RESPONSES_MAX);
      await Promise.race(loads.map((load) => load.reaches(responses)));
      await cutPower({ cluster, disks });
      await Promise.all(loads.map((load) => load.stop()));
      await cluster.startAll();
      const { url } = cluster.node('a');
      await resolveDoubts(url, ledger);
      await cluster.agreed();
      expect(await auditNode(url, ledger), `cut ${cut}`).toEqual(NO_BREACHES);
      for (const { output } of cluster.nodes) expect(output).not.toMatch(/store_damaged/);
    }
    console.log(
      `${CUTS} power cuts of all, ${ledger.acknowledged.length} acknowledged commands looked up`,
    );
  },
  CUTS * MS_PER_CUT,
);
