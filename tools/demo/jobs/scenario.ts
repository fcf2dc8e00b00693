/**
 * The demo of jobs across datacenters: `npm run demo -- --gates 2 --datacenters 2`.
 *
 * ```
 *  submitter ─▶ gates ─┐                                 ┌─▶ callback of each job ─▶ submitter
 *                      ├─▶ node-1, node-2, node-3: the log
 *  managers, workers ──┘        ╳ a leading gate, a leading manager and the leading node: SIGKILL at random moments
 *                               ▼
 *                      the tables of all nodes, and of a replay of each directory, compared with what workers did
 * ```
 */
import { setTimeout as pause } from 'node:timers/promises';
import { RULES_VERSION } from '../../../src/projections/state-machine/rules.ts';
import { seeded } from '../../../test/support/random.ts';
import { Screen } from '../screen.ts';
import { claimLines } from '../summary.ts';
import { Deployment, type DeploymentOptions, WORKERS } from './deployment.ts';
import { type Death, Deaths } from './deaths.ts';
import type { Submission } from './gate.ts';
import { Progress } from './progress.ts';
import { claimsOf } from './claims.ts';
import { liveTables, type ReplayedTables, replayedTables } from './tables.ts';
import { readSettledDigests } from '../nodes.ts';

const JOBS = 6;
const TEST = { workflows: 2, requests: 500 };
const SUBMIT_MS = 500;
const POLL_MS = 100;
/** A busy machine may take minutes for what usually takes seconds. */
const TIMEOUT_MS = 300_000;

export class Scenario {
  readonly screen = new Screen('parts');
  readonly #options: DeploymentOptions;
  readonly #deployment: Deployment;
  readonly #progress = new Progress();

  private constructor(options: DeploymentOptions, deployment: Deployment) {
    this.#options = options;
    this.#deployment = deployment;
  }

  static async open(options: DeploymentOptions): Promise<Scenario> {
    return new Scenario(options, await Deployment.open(options));
  }

  get directory(): string {
    return this.#deployment.directory;
  }

  /** The log files of the processes. */
  get outputs(): readonly string[] {
    const { cluster, processes } = this.#deployment;
    return [
      ...cluster.nodes.map(({ options }) => options.outputFile!),
      ...processes.map(({ output }) => output),
    ];
  }

  async close(): Promise<void> {
    this.screen.end();
    await this.#deployment.close();
  }

  /** Runs the demo, and returns whether all checks passed. */
  async run(): Promise<boolean> {
    await this.#start();
    const deaths = await this.#play();
    this.screen.end();
    const { cluster, receiver, workers } = this.#deployment;
    await this.#deployment.endParties();
    const standings = await readSettledDigests(cluster);
    const live = await Promise.all(
      cluster.urls.map((url) => liveTables(this.#deployment.watcher([url]))),
    );
    await cluster.stop();
    this.screen.say('the nodes are stopped; replaying their directories');
    const replayed: ReplayedTables[] = [];
    for (const [place, { directory }] of cluster.nodes.entries())
      replayed.push(await replayedTables(directory, standings[place]!.index));
    const claims = claimsOf({
      jobs: JOBS,
      callbacks: receiver.callbacks,
      repeated: receiver.repeated,
      ledgers: workers.map(({ ledger }) => ledger),
      deaths,
      standings,
      live,
      replayed,
    });
    this.screen.say(['', ...claimLines(this.screen, claims), ''].join('\n'));
    return claims.every(({ holds }) => holds);
  }

  async #start(): Promise<void> {
    const { cluster } = this.#deployment;
    const { gates, datacenters, seed } = this.#options;
    this.screen.say(
      `${JOBS} load tests through ${gates} gates in ${datacenters} datacenters; --seed ${seed} repeats the moments`,
    );
    await cluster.startAll();
    const id = await cluster.leader();
    this.screen.say(`${id} leads the log; watch it in a browser: ${cluster.urls[0]}`);
    await this.#until('the newest rules are in force', async () => {
      const { rules_version } = await this.#deployment.watcher().cluster.upgrade();
      return rules_version === RULES_VERSION;
    });
    await this.#deployment.startParties();
    this.screen.say('gates, managers and workers are at work');
  }

  /** Submits the jobs, kills three processes, and waits for all callbacks. */
  async #play(): Promise<readonly Death[]> {
    const { processes, cluster, receiver, stopping, working } = this.#deployment;
    stopping.signal.throwIfAborted();
    const inPlace = TEST.workflows * WORKERS;
    const inAll = inPlace * JOBS * this.#options.datacenters;
    const progress = this.#progress;
    const following = progress.follow(this.#deployment.watcher(), stopping.signal);
    const deaths = new Deaths({
      random: seeded(this.#options.seed),
      progress,
      parts: { inPlace, inAll },
      quorate: this.#deployment.watcher(),
      parties: processes,
      cluster,
      screen: this.screen,
      signal: stopping.signal,
    });
    this.screen.begin(inAll);
    const course = Promise.all([
      deaths.all(),
      this.#submitAll(),
      this.#until('every callback has come', () => {
        const phase = `${receiver.callbacks.size} of ${JOBS} jobs over`;
        this.screen.progress(progress.parts, { entries: progress.entries, phase });
        for (const party of processes) party.throwIfFailed();
        return Promise.resolve(receiver.callbacks.size === JOBS);
      }),
    ]);
    const [died] = await Promise.race([course, neverResolves(working), neverResolves(following)]);
    return died;
  }

  async #submitAll(): Promise<void> {
    for (let number = 1; number <= JOBS; number++) {
      const callback_addr = this.#deployment.receiver.address;
      await this.#submit(
        { job_id: `load-test-${number}`, submission: TEST, callback_addr },
        number,
      );
      await pause(SUBMIT_MS, undefined, { signal: this.#deployment.stopping.signal });
    }
  }

  /** Tries the gates in turn until one accepts the job. */
  async #submit(submission: Submission, first: number): Promise<void> {
    const gates = this.#deployment.processes.filter(({ part }) => part.kind === 'gate');
    const body = JSON.stringify(submission);
    let place = first;
    await this.#until(`${submission.job_id} is taken`, () => {
      const { address } = gates[place++ % gates.length]!;
      return fetch(address, { method: 'POST', body }).then(
        ({ ok }) => ok,
        () => false,
      );
    });
  }

  async #until(what: string, isSo: () => Promise<boolean>): Promise<void> {
    const deadline = performance.now() + TIMEOUT_MS;
    while (!(await isSo())) {
      if (performance.now() > deadline) throw new Error(`not in time: ${what}`);
      await pause(POLL_MS, undefined, { signal: this.#deployment.stopping.signal });
    }
  }
}

/** Forwards only the rejection of a promise. */
async function neverResolves(other: Promise<unknown>): Promise<never> {
  await other;
  return new Promise<never>(() => {});
}
