/**
 * Duration histograms in the Prometheus text format (version 0.0.4):
 *
 * ```
 *  quorate_commit_duration_seconds_bucket{le="0.001"} 17
 *  quorate_commit_duration_seconds_sum 0.0121
 *  quorate_commit_duration_seconds_count 20
 * ```
 *
 * Every request and commit is recorded, so an observation costs only a map lookup and a few additions. The text is
 * generated on scrape.
 */

/** The upper bounds of the buckets, in seconds. Longer durations fall into the `+Inf` bucket. */
const BOUNDS = [
  0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5,
] as const;

/** The histogram for one set of labels. */
class Series {
  readonly #counts: number[] = [...BOUNDS, 0].fill(0);
  #sum = 0;

  observe(seconds: number): void {
    let bucket = 0;
    while (seconds > (BOUNDS[bucket] ?? Number.POSITIVE_INFINITY)) bucket += 1;
    this.#counts[bucket] = (this.#counts[bucket] ?? 0) + 1;
    this.#sum += seconds;
  }

  /** @param labels a string such as `method="GET",status="200"`, or an empty string */
  lines(name: string, labels: string): readonly string[] {
    const before = labels === '' ? '' : `${labels},`;
    const all = labels === '' ? '' : `{${labels}}`;
    let count = 0;
    const buckets = this.#counts.map((own, place) => {
      count += own;
      return `${name}_bucket{${before}le="${BOUNDS[place] ?? '+Inf'}"} ${count}`;
    });
    return [...buckets, `${name}_sum${all} ${this.#sum}`, `${name}_count${all} ${count}`];
  }
}

export class DurationHistogram {
  readonly #name: string;
  readonly #help: string;
  /** The series by label string. The map is unbounded, so labels must never come from client input. */
  readonly #series = new Map<string, Series>();

  constructor(name: string, help: string) {
    this.#name = name;
    this.#help = help;
  }

  observe(labels: string, milliseconds: number): void {
    const seconds = milliseconds / 1000;
    const known = this.#series.get(labels);
    if (known !== undefined) return known.observe(seconds);
    const series = new Series();
    this.#series.set(labels, series);
    series.observe(seconds);
  }

  text(): string {
    const head = [`# HELP ${this.#name} ${this.#help}`, `# TYPE ${this.#name} histogram`];
    const lines = [...this.#series].flatMap(([labels, series]) => series.lines(this.#name, labels));
    return [...head, ...lines, ''].join('\n');
  }
}
