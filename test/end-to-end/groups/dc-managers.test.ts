/** The DC-manager map on three nodes: one answer everywhere, through the loss of a leader and a replay. */
import { expect, test } from 'vitest';
import { type Client, connect, type DcManager, QuorateError } from '../../../src/client/client.ts';
import { RULES_VERSION } from '../../../src/projections/state-machine/rules.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { startCluster } from '../../support/processes/fixtures.ts';
import { until } from '../../support/condition.ts';
import { offlineDigest } from '../../support/processes/digest.ts';

const JOBS = ['j1', 'j2', 'j3', 'j4', 'j5', 'j6'];
const PLACES = JOBS.flatMap((job_id) => ['east', 'west'].map((dc_id) => ({ job_id, dc_id })));

function clientOf(cluster: ClusterProcesses, ...ids: readonly string[]): Client {
  return connect(
    ids.map((id) => cluster.node(id).url),
    { timeoutMs: 120_000 },
  );
}

async function mapAt(cluster: ClusterProcesses, id: string): Promise<readonly DcManager[]> {
  const map: DcManager[] = [];
  const managers = clientOf(cluster, id).jobs.managers({}, { consistency: 'linearizable' });
  for await (const place of managers) map.push(place);
  return map;
}

/** The map, once it was read from every node. */
async function theMap(cluster: ClusterProcesses): Promise<readonly DcManager[]> {
  const [first = [], ...others] = await Promise.all(cluster.ids.map((id) => mapAt(cluster, id)));
  for (const other of others) expect(other).toEqual(first);
  return first;
}

function codeOf(claim: Promise<unknown>): Promise<string> {
  return claim.then(
    () => 'granted',
    (error: unknown) => (error instanceof QuorateError ? error.code : String(error)),
  );
}

test('is the same on all nodes, also when the leader was killed half-way, and after a replay', async () => {
  const cluster = await startCluster(['a', 'b', 'c']);
  const leader = await cluster.leader();
  const others = cluster.ids.filter((id) => id !== leader);
  const quorate = clientOf(cluster, ...others);
  await until('the newest rules are in force', async () => {
    const { rules_version } = await connect(cluster.node(leader).url).cluster.upgrade();
    return rules_version === RULES_VERSION;
  });
  for (const job_id of JOBS) await quorate.jobs.set(job_id, { target_dcs: ['east', 'west'] });

  // Two managers want each place, while the leader is lost.
  const [one, two] = ['m1', 'm2'].map((manager_id) =>
    PLACES.map((place) => codeOf(quorate.jobs.manage(place, { manager_id }))),
  );
  await cluster.kill(leader);
  const codes = await Promise.all([Promise.all(one!), Promise.all(two!)]);
  const granted = PLACES.map((_, place) => codes.map((of) => String(of[place])).toSorted());
  expect(granted).toEqual(PLACES.map(() => ['already-claimed', 'granted']));

  await cluster.start(leader);
  await cluster.ready(leader);
  const map = await theMap(cluster);
  expect(map.map(({ job_id, dc_id }) => ({ job_id, dc_id }))).toEqual(PLACES);

  const [place] = map;
  const taking = { manager_id: 'm3', seen_token: place!.token };
  const { token } = await quorate.jobs.manage(place!, taking);
  expect(token).toBeGreaterThan(place!.token);
  expect(await codeOf(quorate.jobs.manage(place!, { ...taking, manager_id: 'm4' }))).toBe(
    'stale-token',
  );

  const taken = await theMap(cluster);
  expect(taken[0]).toMatchObject({ manager_id: 'm3', token });
  const { index, digest } = await cluster.agreed();
  const { ids } = cluster;
  await cluster.stop();
  for (const id of ids)
    expect(await offlineDigest(cluster.directory(id), index)).toEqual({ index, digest });
  for (const id of ids) await cluster.start(id);
  for (const id of ids) await cluster.ready(id);
  expect(await theMap(cluster)).toEqual(taken);
});
