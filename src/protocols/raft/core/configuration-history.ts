/**
 * Records the configuration at every index of the retained log. A configuration takes effect when its entry is
 * appended, committed or not (Raft §6). Truncating the entry rolls the configuration back.
 *
 * ```
 *   floor ── 3:{A B C} ─────── 8: joint ─── 9:{A B D}          in effect: 9, or 8 if 9 is truncated
 * ```
 */
import { EMPTY_CONFIGURATION, type Configuration } from './configuration.ts';

export interface ConfigurationAt {
  readonly index: number;
  readonly configuration: Configuration;
}

export class ConfigurationHistory {
  /** Sorted by index and never empty. The first element is the configuration at the floor. */
  #changes: ConfigurationAt[];
  #current: ConfigurationAt;

  constructor(floor: number, changes: readonly ConfigurationAt[]) {
    this.#changes =
      changes.length === 0 ? [{ index: floor, configuration: EMPTY_CONFIGURATION }] : [...changes];
    this.#current = this.#newest();
  }

  /** The configuration in effect. */
  get current(): ConfigurationAt {
    return this.#current;
  }

  /** Returns the configuration in effect at `index`, or the oldest known configuration if `index` precedes it. */
  at(index: number): ConfigurationAt {
    const newest = this.#changes.findLast((change) => change.index <= index);
    return newest ?? this.#oldest();
  }

  append(change: ConfigurationAt): void {
    this.#changes.push(change);
    this.#current = change;
  }

  /** Replaces the oldest configuration, an empty placeholder, with the initial members. */
  begin(change: ConfigurationAt): void {
    this.#changes = [change, ...this.#changes.slice(1)];
    this.#current = this.#newest();
  }

  /** Removes the configurations at index `from` and later. Returns whether the current configuration changed. */
  truncate(from: number): boolean {
    if (this.#current.index < from) return false;
    const kept = this.#changes.filter(({ index }) => index < from);
    this.#changes =
      kept.length === 0 ? [{ index: from - 1, configuration: EMPTY_CONFIGURATION }] : kept;
    this.#current = this.#newest();
    return true;
  }

  /** Drops the configurations that were superseded at or before the floor. */
  compact(floor: number): void {
    const base = this.at(floor);
    this.#changes = this.#changes.filter((change) => change.index >= base.index);
  }

  /** Resets the history to the configuration of a snapshot that replaced the log. */
  replace(change: ConfigurationAt): void {
    this.#changes = [change];
    this.#current = change;
  }

  #newest(): ConfigurationAt {
    return this.#changes.at(-1) ?? { index: 0, configuration: EMPTY_CONFIGURATION };
  }

  #oldest(): ConfigurationAt {
    return this.#changes[0] ?? this.#current;
  }
}
