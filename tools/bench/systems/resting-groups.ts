/** Groups besides `main` that nobody uses: created, and left alone until all nodes have put them out of memory. */
import { until } from '../../../test/support/condition.ts';
import { answered, asked, type Cluster, type Member, running, settled } from './cluster.ts';

const AT_ONCE = 20;
/** A quiet group stays in memory for half a minute. */
const REST_MS_MAX = 300_000;
const EXISTS = 409;

/** As `/raft/status` counts them. */
export interface GroupCounts {
  readonly hosted: number;
  readonly awake: number;
  readonly led: number;
  readonly waking: number;
}

export async function createGroups(cluster: Cluster, count: number): Promise<void> {
  const { url } = await settled(cluster);
  for (let first = 0; first < count; first += AT_ONCE)
    await Promise.all(
      Array.from({ length: AT_ONCE }, (_, at) => created(url, `job/idle-${first + at}`)),
    );
}

/** Asked for until it is there: a leader may change meanwhile. */
async function created(url: string, id: string): Promise<void> {
  const command = { type: 'create_group', data: { id, kind: 'job' } };
  await until(`the group ${id} is there`, async () => {
    const status = (await answered(`${url}/v1/commands`, command))?.status ?? 0;
    return status === 200 || status === EXISTS;
  });
}

export async function groupCounts({ url }: Member): Promise<GroupCounts | undefined> {
  const text = await asked(`${url}/raft/status`);
  if (text === undefined) return undefined;
  return (JSON.parse(text) as { readonly group_counts: GroupCounts }).group_counts;
}

/** Resolves when every node hosts so many, and has none of them in memory. */
export async function allAtRest(cluster: Cluster, count: number): Promise<void> {
  await until(
    'all groups rest',
    async () => {
      const all = await Promise.all(running(cluster).map(groupCounts));
      return all.every(
        (one) => one !== undefined && one.hosted >= count && one.awake + one.waking === 0,
      );
    },
    REST_MS_MAX,
  );
}
