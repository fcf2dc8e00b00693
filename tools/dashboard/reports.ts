/** Sends what machines report and nodes keep only in memory: their load, and the progress of their items. */
import { connect } from '../../src/client/client.ts';
import type { WorkView } from '../../src/projections/work-queue/queries.ts';
import { chanceOf, DEAD_MACHINE, durationOf, type Machine, MACHINES } from './cast.ts';

export async function sendReports(url: string): Promise<void> {
  const alive = MACHINES.filter(({ id }) => id !== DEAD_MACHINE);
  await Promise.all(alive.map((machine) => report(url, machine)));
}

type Client = ReturnType<typeof connect>;

async function report(url: string, machine: Machine): Promise<void> {
  const client = connect(url, { timeoutMs: 120_000 });
  const { items } = await client.request<{ items: WorkView[] }>({
    method: 'GET',
    path: `/v1/work?holder=${machine.id}`,
  });
  await sendHeartbeat(client, machine, items.length);
  const body = { items: items.map(progressOf) };
  await client.request({ method: 'POST', path: `/v1/nodes/${machine.id}/progress`, body });
}

export async function sendHeartbeat(
  client: Client,
  { id, slots, gpus }: Machine,
  held: number,
): Promise<void> {
  const busy = (held / slots) * (0.8 + 0.2 * chanceOf(id));
  const load = {
    cpu_percent: 4 + 55 * busy,
    memory_percent: 10 + 45 * busy,
    disk_percent: 30 + 35 * chanceOf(`disk ${id}`),
    gpu_percent: gpus === 0 ? null : 98 * busy,
  };
  await client.request({
    method: 'POST',
    path: `/v1/nodes/${id}/heartbeat`,
    body: { machine: id, load },
  });
}

function progressOf(item: WorkView): object {
  const fraction = Math.min(0.99, (Date.now() - Number(item.claimed_at)) / durationOf(item));
  const message = `step ${Math.round(fraction * 4000)} of 4000`;
  return { work_id: item.work_id, token: item.token, fraction, message };
}
