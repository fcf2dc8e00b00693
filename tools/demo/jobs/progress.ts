/** Tracks the progress of the jobs by subscribing to the log. */
import type { Client } from '../../../src/client/client.ts';

interface FactOfJob {
  readonly type: string;
  readonly job_id: string;
  readonly dc_id: string;
}

/** A job in a datacenter. */
export type DcJobKey = Pick<FactOfJob, 'job_id' | 'dc_id'>;

/** The amount that each type of fact adds to the count of finished parts. */
const ENDED: Readonly<Record<string, number>> = {
  sub_workflow_registered: 0,
  sub_workflow_ended: 1,
};

export class Progress {
  entries = 0;
  /** Parts of workflows whose worker has reported its result. */
  parts = 0;
  /** The number of finished parts, by job and datacenter. */
  readonly #byPlace = new Map<string, { readonly place: DcJobKey; readonly ended: number }>();

  /** Follows the log. Rejects when the signal is aborted. */
  async follow(quorate: Client, signal: AbortSignal): Promise<void> {
    for await (const { facts } of quorate.subscribe({ after: 0, signal })) {
      this.entries += 1;
      for (const fact of facts) this.#take(fact as unknown as FactOfJob);
    }
  }

  /** Returns the started pairs of job and datacenter that have fewer than the given number of finished parts. */
  open(partsInPlace: number): readonly DcJobKey[] {
    const open = [...this.#byPlace.values()].filter(({ ended }) => ended < partsInPlace);
    return open.map(({ place }) => place);
  }

  #take({ type, job_id, dc_id }: FactOfJob): void {
    const ended = ENDED[type];
    if (ended === undefined) return;
    const key = `${job_id} ${dc_id}`;
    const { ended: before } = this.#byPlace.get(key) ?? { ended: 0 };
    this.#byPlace.set(key, { place: { job_id, dc_id }, ended: before + ended });
    this.parts += ended;
  }
}
