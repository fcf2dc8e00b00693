/**
 * An unmodified copy of the tree. A failed check detects a mutation only if it passes here.
 *
 * Before a drill, the recorded catchers and the first checks of each search must pass. Other checks run on demand. Passes
 * are cached, but a check that timed out always runs again, because the machine may be busier now.
 */
import type { Catcher, Catchers } from './catchers.ts';
import { isOfCore, type Mutation } from './mutation.ts';
import {
  runAttempt,
  type AttemptFile,
  CORE_TESTS,
  CORES,
  runTests,
  type Detection,
  runCatcher,
  WHOLE_NODES,
  describeCatcher,
} from './checks.ts';
import { firstSeeds } from './attempt-protocol.ts';

/** The number of seeds that must pass on the unmodified tree before a search. */
const BASELINE_SEEDS = { cores: 100, wholeNodes: 5 } as const;
/** The prefix of all scenario paths. */
const SCENARIOS = 'scenarios/';

/** The verdict for a mutation that fails a check which passes without it. */
export interface Caught {
  readonly kind: 'caught';
  /** Describes the failed checks, for display. */
  readonly by: string;
  /** The number of seeds tried until one failed. Undefined if none failed or they were not counted. */
  readonly seeds: number | undefined;
  /** The check to record for later drills. */
  readonly catcher: Catcher;
}

export class Baseline {
  readonly root: string;
  readonly #onFailing: (what: string) => void;
  /** The path prefixes of the checks that passed, such as `test/a.test.ts/its name/`. */
  readonly #passed = new Set<string>();

  /** @param onFailing called for each check that also fails without the mutation */
  constructor(root: string, onFailing: (what: string) => void) {
    this.root = root;
    this.#onFailing = onFailing;
  }

  /** Throws if the unmodified tree fails its checks, because every mutation would then appear to be detected. */
  async verify(mutations: readonly Mutation[], known: Catchers): Promise<void> {
    const searched = mutations.filter(({ name }) => !known.has(name));
    const beyond = searched.filter((mutation) => !isOfCore(mutation));
    if (beyond.length < searched.length) await this.#expectCore();
    if (beyond.length > 0) await this.#expectWhole(beyond);
    await this.#expectKnown(mutations, known);
  }

  /** Returns a verdict for the first of the failed checks that passes without the mutation, if any. */
  async confirm(detection: Detection, file: AttemptFile): Promise<Caught | undefined> {
    const { by, seeds, catchers, timedOut } = detection;
    for (const [place, catcher] of catchers.entries()) {
      if (await this.#passes(catcher, file, timedOut)) {
        const words =
          place === 0 ? { by, seeds } : { by: describeCatcher(catcher), seeds: undefined };
        return { kind: 'caught', ...words, catcher };
      }
      this.#onFailing(describeCatcher(catcher));
    }
    return undefined;
  }

  async #passes(catcher: Catcher, file: AttemptFile, timedOut: boolean): Promise<boolean> {
    if (!timedOut && this.#hasPassed(catcher, file)) return true;
    if ((await runCatcher(this.root, catcher, file)) !== undefined) return false;
    this.#note(file, [catcher]);
    return true;
  }

  #hasPassed(catcher: Catcher, file: AttemptFile): boolean {
    const path = pathOf(file, catcher);
    return [...this.#passed].some((above) => path.startsWith(above));
  }

  #note(file: AttemptFile, passed: readonly Catcher[]): void {
    for (const catcher of passed) this.#passed.add(pathOf(file, catcher));
  }

  async #expectCore(): Promise<void> {
    const seeds = firstSeeds(BASELINE_SEEDS.cores);
    assertPassed('the core', await runAttempt(this.root, CORES, { scenarios: 'all', seeds }));
    assertPassed('the core', await runTests(this.root, [CORE_TESTS]));
    this.#passed.add(SCENARIOS);
    this.#note(CORES, [...seeds.map((seed) => ({ seed })), { test: CORE_TESTS }]);
  }

  async #expectWhole(mutations: readonly Mutation[]): Promise<void> {
    const files = [...new Set(mutations.flatMap(({ tests = [] }) => tests))];
    assertPassed('the tree', await runTests(this.root, files));
    const seeds = firstSeeds(BASELINE_SEEDS.wholeNodes);
    assertPassed('the tree', await runAttempt(this.root, WHOLE_NODES, { scenarios: [], seeds }));
    const passed = [...seeds.map((seed) => ({ seed })), ...files.map((test) => ({ test }))];
    this.#note(WHOLE_NODES, passed);
  }

  /** Throws if a recorded catcher fails on the unmodified tree. */
  async #expectKnown(mutations: readonly Mutation[], known: Catchers): Promise<void> {
    const catchers = (isCore: boolean): readonly Catcher[] =>
      mutations
        .filter((mutation) => isOfCore(mutation) === isCore)
        .flatMap(({ name }) => known.get(name) ?? []);
    const [cores, wholeNodes] = [catchers(true), catchers(false)];
    const scenarios = unique(cores, (one) => ('scenario' in one ? one.scenario : undefined));
    const within = { scenarios, seeds: seedsOf(cores) };
    const beyond = { scenarios: [], seeds: seedsOf(wholeNodes) };
    assertPassed('the core', await runAttempt(this.root, CORES, within));
    assertPassed('the tree', await runAttempt(this.root, WHOLE_NODES, beyond));
    const tests = [...cores, ...wholeNodes].filter((one) => 'test' in one);
    const files = unique(tests, ({ test }) => test);
    const names = unique(tests, ({ name }) => name);
    // The name filter applies to all files, so omit it if any catcher is an entire file.
    const areNamed = tests.every(({ name }) => name !== undefined);
    assertPassed('the tree', await runTests(this.root, files, areNamed ? names : undefined));
    this.#note(CORES, cores);
    this.#note(WHOLE_NODES, wholeNodes);
  }
}

/** Returns the cache path of a check. The trailing slash keeps seed 1 from being a prefix of seed 10. */
function pathOf(file: AttemptFile, catcher: Catcher): string {
  if ('scenario' in catcher) return `${SCENARIOS}${catcher.scenario}/`;
  if ('seed' in catcher) return `${file}/${catcher.seed}/`;
  return catcher.name === undefined ? `${catcher.test}/` : `${catcher.test}/${catcher.name}/`;
}

function seedsOf(catchers: readonly Catcher[]): readonly number[] {
  return unique(catchers, (one) => ('seed' in one ? one.seed : undefined));
}

function unique<Of, Found>(
  all: readonly Of[],
  find: (one: Of) => Found | undefined,
): readonly Found[] {
  return [...new Set(all.map(find))].filter((found) => found !== undefined);
}

function assertPassed(what: string, detection: Detection | undefined): void {
  if (detection !== undefined) throw new Error(`${what} fails without a mutation: ${detection.by}`);
}
