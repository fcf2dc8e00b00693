/**
 * Records the configuration at every index of the retained log. A configuration takes effect when its entry is
 * appended, committed or not (Raft §6). Truncating the entry rolls the configuration back.
 *
 * ```
 *   floor ── 3:{A B C} ─────── 8: joint ─── 9:{A B D}          in effect: 9, or 8 if 9 is truncated
 * ```
 */
import { NOBODY, type Configuration } from './configuration.ts';

export interface ConfigurationChange {
  readonly index: number;
  readonly configuration: Configuration;
}

export class ConfigurationHistory {
  /** Sorted by index and never empty. The first element is the configuration at the floor. */
  #changes: ConfigurationChange[];
  #current: ConfigurationChange;

  constructor(floor: number, changes: readonly ConfigurationChange[]) {
    this.#changes = changes.length === 0 ? [{ index: floor, configuration: NOBODY }] : [...changes];
    this.#current = this.#newest();
  }

  /** The configuration in effect. */
  get current(): ConfigurationChange {
    return this.#current;
  }

  /** Returns the configuration in effect at `index`, or the oldest known configuration if `index` precedes it. */
  at(index: number): ConfigurationChange {
    const newest = this.#changes.findLast((change) => change.index <= index);
    return newest ?? this.#oldest();
  }

  append(change: ConfigurationChange): void {
    this.#changes.push(change);
    this.#current = change;
  }

  /** Replaces the oldest configuration, an empty placeholder, with the initial members. */
  begin(change: ConfigurationChange): void {
    this.#changes = [change, ...this.#changes.slice(1)];
    this.#current = this.#newest();
  }

  /** Removes the configurations at index `from` and later. Returns whether the current configuration changed. */
  truncate(from: number): boolean {
    if (this.#current.index < from) return false;
    const kept = this.#changes.filter(({ index }) => index < from);
    this.#changes = kept.length === 0 ? [{ index: from - 1, configuration: NOBODY }] : kept;
    this.#current = this.#newest();
    return true;
  }

  /** Drops the configurations that were superseded at or before the floor. */
  compact(floor: number): void {
    const base = this.at(floor);
    this.#changes = this.#changes.filter((change) => change.index >= base.index);
  }

  /** Resets the history to the configuration of a snapshot that replaced the log. */
  replace(change: ConfigurationChange): void {
    this.#changes = [change];
    this.#current = change;
  }

  #newest(): ConfigurationChange {
    return this.#changes.at(-1) ?? { index: 0, configuration: NOBODY };
  }

  #oldest(): ConfigurationChange {
    return this.#changes[0] ?? this.#current;
  }
}
