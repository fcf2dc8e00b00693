/** Checks that a history is linearizable for each object, and that the log order agrees with real time. */
import { entryOf } from '../../test/support/linearizability/clients.ts';
import { type Operation, readHistory } from '../../test/support/linearizability/history.ts';
import { findInversion } from '../../test/support/linearizability/log-order.ts';
import { modelOf } from '../../test/support/linearizability/models/models.ts';
import { tellVerdict } from '../../test/support/linearizability/picture.ts';
import { check } from '../../test/support/linearizability/verdict.ts';
import { CampaignDirectory } from '../../test/support/faulty-cluster/directory.ts';

export interface Judgement {
  readonly operations: number;
  /** The result of the linearizability check, for display. */
  readonly verdict: string;
  /** The violations found. Empty if all checks passed. */
  readonly breaches: readonly string[];
}

export function checkHistory(operations: readonly Operation[]): Judgement {
  const breaches: string[] = [];
  const found = check(operations, modelOf);
  const verdict = tellVerdict(found);
  if (found.kind !== 'linearizable') breaches.push(verdict);
  const inversion = findInversion(operations, entryOf);
  if (inversion !== undefined)
    breaches.push(`the log is not in the order of time: ${JSON.stringify(inversion)}`);
  return { operations: operations.length, verdict, breaches };
}

/** Checks each saved history separately, because campaigns share no objects. Throws if there is no history. */
export async function checkSavedHistories(directory: string): Promise<readonly Judgement[]> {
  const { histories } = await CampaignDirectory.open(directory);
  if (histories.length === 0) throw new Error(`there is no history in ${directory}`);
  const judgements: Judgement[] = [];
  for (const path of histories) judgements.push(checkHistory(await readHistory(path)));
  return judgements;
}
