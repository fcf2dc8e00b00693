/** Collects what the audit of a rough night needs: the records of the jobs, the log, and the output of the workers. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Client, LogEntry } from '../../../src/client/client.ts';
import type { Evidence, Run } from './night-audit.ts';

/** Reads the files that `night-job.sh` writes. */
export async function readRuns(folder: string): Promise<Run[]> {
  const runs: Run[] = [];
  for (const name of await readdir(folder))
    runs.push(...parseRuns(name, await readFile(join(folder, name), 'utf8')));
  return runs;
}

/** A file holds one run, unless a worker has started the same claim again. */
export function parseRuns(name: string, text: string): Run[] {
  const [worker, work_id, token] = name.split('.') as [string, string, string];
  return text.split(/^(?=started )/m).flatMap((record) => {
    const times = [...record.matchAll(/ (\S+)\n/g)].map(([, seconds]) => Number(seconds) * 1000);
    if (times.length === 0) return [];
    const [startedAt, endedAt] = [times[0]!, times.at(-1)!];
    const isFinished = /^finished /m.test(record);
    return [{ worker, work_id, token: Number(token), startedAt, endedAt, isFinished }];
  });
}

/** A worker that finds an item completed does not send its result, so the log has no refusal of it. */
export function parseWithheld(worker: string, output: string): Evidence['withheld'] {
  const lines = output.matchAll(/^(\S+) lost: the result was refused: .* has completed the item/gm);
  return [...lines].map(([, work_id]) => ({ worker, work_id: work_id! }));
}

export async function readLog(client: Client): Promise<LogEntry[]> {
  const entries: LogEntry[] = [];
  for (let after = 0; ;) {
    const { items, covered, head } = await client.log.read({ after });
    entries.push(...items);
    if (covered >= head) return entries;
    after = covered;
  }
}

export function evidenceInLog(
  entries: readonly LogEntry[],
): Pick<Evidence, 'grants' | 'acceptances' | 'refusals'> {
  const factsOf = (type: string) =>
    entries.flatMap((entry) =>
      entry.facts.filter((fact) => fact.type === type).map((fact) => ({ entry, fact })),
    );
  return {
    grants: factsOf('work_claimed').map(({ entry: { index, at }, fact }) => ({
      ...claimOf(fact),
      index,
      at: new Date(at).getTime(),
    })),
    acceptances: factsOf('work_completed').map(({ entry, fact }) => ({
      ...claimOf(fact),
      run: Object(fact['result'] ?? entry.data['result']).run,
      isLate: fact['late'] === true,
    })),
    refusals: entries
      .filter(({ type, outcome }) => type === 'complete_work' && outcome === 'refused')
      .map(({ index, data }) => ({ ...claimOf(data), index })),
  };
}

function claimOf({ work_id, token }: Readonly<Record<string, unknown>>) {
  return { work_id: String(work_id), token: Number(token) };
}
