/** Client methods for training. Each method sends one command or one read. */
import type { z } from 'zod';
import type { TrainingView } from '../../projections/training/training-queries.ts';
import type { REPORT, SETUP } from '../../projections/training/training.ts';
import {
  type Calls,
  type ListOptions,
  path,
  type ReadOptions,
  type WriteOptions,
} from './calls.ts';
import type { Written } from './types.ts';

export type Training = TrainingView;
export type TrainingReport = Omit<z.input<typeof REPORT>, 'config'>;
export type TrainingSetup = Omit<z.input<typeof SETUP>, 'config'>;

export class TrainingCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Adds finished games, or rates the last run. The leader triggers a run when one is due. */
  report(config: string, report: TrainingReport, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('POST', path`/v1/training/${config}/report`, report, options);
  }

  /** Sets the configuration of future runs. Omitted fields are reset to their defaults. */
  configure(config: string, setup: TrainingSetup, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('PUT', path`/v1/training/${config}`, setup, options);
  }

  /** Resumes training that was paused after stagnant runs. */
  resume(config: string, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('POST', path`/v1/training/${config}/resume`, {}, options);
  }

  delete(config: string, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('DELETE', path`/v1/training/${config}`, {}, options);
  }

  /** Returns the configuration, or undefined if it does not exist. */
  get(config: string, options?: ReadOptions): Promise<Training | undefined> {
    return this.#calls.find(path`/v1/training/${config}`, options);
  }

  each(options?: ListOptions): AsyncGenerator<Training> {
    return this.#calls.each('/v1/training', {}, options);
  }
}
