/** A world with words for jobs: what the tests of this folder say most. */
import { dcManager, type JobView, jobView } from '../../../src/projections/jobs/job-queries.ts';
import { World } from '../../support/projections/world.ts';

export class JobWorld extends World {
  constructor(rules?: number) {
    super();
    this.raiseRules(rules);
  }

  job(job_id = 'j'): JobView {
    const view = jobView(this.tables, job_id);
    if (view === undefined) throw new Error(`there is no job ${job_id}`);
    return view;
  }

  /** @returns the token */
  manage(manager_id: string, rest: object = {}): number {
    const { facts } = this.do('update_dc_manager', {
      job_id: 'j',
      dc_id: 'east',
      manager_id,
      ...rest,
    });
    return (facts[0] as unknown as { token: number }).token;
  }

  managerOf(dc_id: string, job_id = 'j'): string | undefined {
    return dcManager(this.tables, { job_id, dc_id })?.manager_id;
  }
}
