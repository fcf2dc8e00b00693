/** Audits the outcome of every result that a job of `rough-night` produced. Times are in ms since the epoch. */

/**
 * A job that finishes this close to the SIGKILL of its worker may lose its result: the worker has not stored it yet, or
 * the job has not been stopped yet.
 */
export const INSTANT_MS = 1_000;

interface Claim {
  readonly work_id: string;
  readonly token: number;
}

/** One execution of a job, by its own record. */
export interface Run extends Claim {
  readonly worker: string;
  readonly startedAt: number;
  /** The time of its last record. */
  readonly endedAt: number;
  readonly isFinished: boolean;
}

export interface Grant extends Claim {
  readonly index: number;
  readonly at: number;
}

export interface Acceptance extends Claim {
  /** The token of the run that printed the accepted result. */
  readonly run: unknown;
  readonly isLate: boolean;
}

/** A completion that the log records as refused. */
export interface Refusal extends Claim {
  readonly index: number;
}

export interface Evidence {
  readonly items: readonly string[];
  readonly runs: readonly Run[];
  readonly grants: readonly Grant[];
  readonly acceptances: readonly Acceptance[];
  readonly refusals: readonly Refusal[];
  /** Results that a worker withheld, and reported as refused, after it read that another claim had completed the item. */
  readonly withheld: readonly Pick<Run, 'worker' | 'work_id'>[];
  readonly kills: readonly { readonly worker: string; readonly at: number }[];
  /** Describes each process that is left. */
  readonly leftovers: readonly string[];
}

type Fate = 'accepted' | 'acceptedLate' | 'superseded' | 'killedAtFinish' | 'lost';

export interface Audit {
  /** The number of finished runs with each fate. */
  readonly fates: Readonly<Record<Fate, number>>;
  readonly acceptedTwice: number;
  readonly jobSeconds: number;
  /** The seconds of all runs whose result was not accepted. */
  readonly repeatedSeconds: number;
  readonly failures: readonly string[];
}

export function audit(evidence: Evidence): Audit {
  const { items, runs, acceptances, leftovers } = evidence;
  const fates = { accepted: 0, acceptedLate: 0, superseded: 0, killedAtFinish: 0, lost: 0 };
  const finished = runs.filter(({ isFinished }) => isFinished);
  for (const run of finished) fates[fateOf(run, evidence)] += 1;
  const timesAccepted = (id: string) => acceptances.filter(({ work_id }) => work_id === id).length;
  const twice = items.filter((id) => timesAccepted(id) > 1);
  const isGenuine = (one: Acceptance) => one.run === one.token && finished.some(sameAs(one));
  const failures = [
    ...(items.length === 0 ? ['no item was added'] : []),
    ...finished
      .filter((run) => fateOf(run, evidence) === 'lost')
      .map((run) => `the result of ${nameOf(run)} on ${run.worker} was lost`),
    ...twice.map((id) => `${id} was accepted ${timesAccepted(id)} times`),
    ...items.filter((id) => timesAccepted(id) === 0).map((id) => `${id} was never completed`),
    ...acceptances
      .filter((one) => !isGenuine(one))
      .map((one) => `the accepted result of ${nameOf(one)} is not that of its finished run`),
    ...acceptances
      .filter((one) => laterGrants(one, evidence).length > 0)
      .map((one) => `${nameOf(one)} was accepted, but the item was also granted again`),
    ...runs
      .filter((run) => runs.find(sameAs(run)) !== run || !evidence.grants.some(sameAs(run)))
      .map((run) => `${nameOf(run)} ran on ${run.worker} without a grant of its own`),
    ...leftovers.map((what) => `a process is left: ${what}`),
  ];
  return {
    fates,
    acceptedTwice: twice.length,
    jobSeconds: secondsOf(runs),
    repeatedSeconds: secondsOf(runs.filter((run) => !acceptances.some(sameAs(run)))),
    failures,
  };
}

function fateOf(run: Run, evidence: Evidence): Fate {
  const acceptance = evidence.acceptances.find(sameAs(run));
  if (acceptance !== undefined) return acceptance.isLate ? 'acceptedLate' : 'accepted';
  if (isSuperseded(run, evidence)) return 'superseded';
  const isKilled = evidence.kills.some(
    ({ worker, at }) => worker === run.worker && Math.abs(at - run.endedAt) <= INSTANT_MS,
  );
  return isKilled ? 'killedAtFinish' : 'lost';
}

/**
 * A later grant alone is no excuse, because a dropped result leads to one, too. The grant must precede the end of the
 * run, or the first refusal of its result. A result is withheld only after a later grant.
 */
function isSuperseded(run: Run, evidence: Evidence): boolean {
  const refusal = evidence.refusals.find(sameAs(run));
  const isWithheld = evidence.withheld.some(
    ({ worker, work_id }) => worker === run.worker && work_id === run.work_id,
  );
  return laterGrants(run, evidence).some(
    ({ at, index }) =>
      isWithheld || at <= run.endedAt || (refusal !== undefined && index < refusal.index),
  );
}

function laterGrants({ work_id, token }: Claim, { grants }: Evidence): readonly Grant[] {
  return grants.filter((grant) => grant.work_id === work_id && grant.token > token);
}

function sameAs({ work_id, token }: Claim): (other: Claim) => boolean {
  return (other) => other.work_id === work_id && other.token === token;
}

function nameOf({ work_id, token }: Claim): string {
  return `${work_id} (token ${token})`;
}

function secondsOf(runs: readonly Run[]): number {
  return runs.reduce((sum, { startedAt, endedAt }) => sum + endedAt - startedAt, 0) / 1000;
}
