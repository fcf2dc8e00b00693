/**
 * Generates a fault schedule from a seed, runs it, and reports the actual times. The schedule is plain data, so it can
 * be printed and repeated. It limits how many nodes are affected at once, so that a quorum can survive.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { between, type Random, seeded, weighted } from '../random.ts';

/** The target of a fault: one node, an ordered pair, or the cluster (such as a leadership transfer). */
export type Reach = 'node' | 'pair' | 'cluster';

const SIZES: Readonly<Record<Reach, number>> = { node: 1, pair: 2, cluster: 0 };

export interface FaultKind {
  readonly name: string;
  readonly reach: Reach;
  readonly weight: number;
}

export interface PlanOptions {
  readonly seed: number;
  /** The length of the schedule. */
  readonly milliseconds: number;
  readonly nodes: readonly string[];
  readonly kinds: readonly FaultKind[];
  /** The minimum and maximum time between the starts of two faults. */
  readonly gapMs: readonly [number, number];
  /** The minimum and maximum duration of a fault. */
  readonly lastsMs: readonly [number, number];
  /** The most nodes that are affected at once. A pair counts as two. Faults on one node never overlap. */
  readonly troubledMax: number;
}

export interface PlannedFault {
  readonly kind: string;
  readonly nodes: readonly string[];
  /** Milliseconds since the start of the run. */
  readonly at: number;
  readonly until: number;
}

/** Returns the faults sorted by start time. A fault is skipped if too few nodes are available for it. */
export function planOf(options: PlanOptions): readonly PlannedFault[] {
  const random = seeded(options.seed);
  const plan: PlannedFault[] = [];
  let at = between(random, ...options.gapMs);
  while (at < options.milliseconds) {
    const until = Math.min(at + between(random, ...options.lastsMs), options.milliseconds);
    const fault = pickFault(options, random, troubledAt(plan, at));
    if (fault !== undefined) plan.push({ ...fault, at, until });
    at += between(random, ...options.gapMs);
  }
  return plan;
}

/** Returns the nodes that are affected at time `at`, including by a fault that ends exactly then. */
function troubledAt(plan: readonly PlannedFault[], at: number): ReadonlySet<string> {
  const present = plan.filter(({ until }) => until >= at);
  return new Set(present.flatMap(({ nodes }) => nodes));
}

function pickFault(
  { kinds, nodes, troubledMax }: PlanOptions,
  random: Random,
  troubled: ReadonlySet<string>,
): Pick<PlannedFault, 'kind' | 'nodes'> | undefined {
  const { name: kind, reach } = weighted(
    random,
    kinds.map((one) => [one, one.weight] as const),
  );
  const healthy = shuffled(
    nodes.filter((node) => !troubled.has(node)),
    random,
  );
  const wanted = SIZES[reach];
  const isPossible = healthy.length >= wanted && troubled.size + wanted <= troubledMax;
  return isPossible ? { kind, nodes: healthy.slice(0, wanted) } : undefined;
}

function shuffled(nodes: readonly string[], random: Random): readonly string[] {
  return nodes
    .map((node) => ({ node, rank: random() }))
    .sort((one, other) => one.rank - other.rank)
    .map(({ node }) => node);
}

/** Ends a fault. Does nothing if the fault ends by itself. */
export type Heal = () => Promise<void> | void;
/** Begins a fault on these nodes. */
export type Begin = (...nodes: readonly string[]) => Promise<Heal>;

export interface FaultReport extends PlannedFault {
  /** Milliseconds since the start of the run. */
  readonly beganAt: number;
  readonly endedAt: number;
  /** The error message, if starting or healing the fault failed. */
  readonly failure?: string;
}

export interface RunOptions {
  readonly faults: Readonly<Record<string, Begin>>;
  /** Ends the run early, and heals all active faults. */
  readonly signal?: AbortSignal;
  /** Called when a fault has ended. */
  readonly onReport?: (report: FaultReport) => void;
}

/**
 * Runs a schedule. Each fault waits until earlier faults on its nodes are healed, which may take longer than planned.
 * Returns the reports in the order in which the faults ended.
 */
export async function unleash(
  plan: readonly PlannedFault[],
  { faults, signal, onReport = () => undefined }: RunOptions,
): Promise<readonly FaultReport[]> {
  const started = performance.now();
  const elapsed = (): number => Math.round(performance.now() - started);
  const reports: FaultReport[] = [];
  const one = async (planned: PlannedFault, before: readonly Promise<void>[]): Promise<void> => {
    await Promise.all(before);
    if (!(await waitUntil(planned.at, elapsed, signal))) return;
    const beganAt = elapsed();
    const until = beganAt + planned.until - planned.at;
    const failure = await runFault(faults[planned.kind], planned, () =>
      waitUntil(until, elapsed, signal),
    );
    const times = { beganAt, endedAt: elapsed() };
    const report = { ...planned, ...times, ...(failure === undefined ? {} : { failure }) };
    reports.push(report);
    onReport(report);
  };
  const lasts = new Map<string, Promise<void>>();
  const all = plan.map((planned) => {
    const run = one(
      planned,
      planned.nodes.flatMap((node) => lasts.get(node) ?? []),
    );
    for (const node of planned.nodes) lasts.set(node, run);
    return run;
  });
  await Promise.all(all);
  return reports;
}

/** Waits until time `at`. Returns false if the run is aborted first. */
async function waitUntil(
  at: number,
  elapsed: () => number,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  try {
    await pause(Math.max(0, at - elapsed()), undefined, signal === undefined ? {} : { signal });
    return true;
  } catch {
    return false;
  }
}

async function runFault(
  begin: Begin | undefined,
  { kind, nodes }: PlannedFault,
  over: () => Promise<unknown>,
): Promise<string | undefined> {
  if (begin === undefined) throw new Error(`nobody knows how to ${kind}`);
  try {
    const heal = await begin(...nodes);
    await over();
    await heal();
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}
