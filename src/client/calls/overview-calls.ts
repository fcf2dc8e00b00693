/** Client methods that tell what is wrong, what the machines run, and what they did over time. */
import type {
  ActivitySteps,
  AlertItems,
  FleetMachine,
  Overview,
  Timeline,
} from '../../api/responses/overview.ts';
import type { WorkSort } from '../../api/state/work-sort.ts';
import type { WorkView } from '../../projections/work-queue/queries.ts';
import type { WorkSearch } from '../../projections/work-queue/items/work-search.ts';
import { type Calls, type ListOptions, path, type ReadOptions } from './calls.ts';
import { checkOptions } from '../connection/checks.ts';
import type { Page } from './types.ts';
import { type StoryRange, timeOf } from './why-calls.ts';

export interface FleetFilter {
  readonly condition?: FleetMachine['condition'] | undefined;
  /** The `alert_id` of an alert about machines. */
  readonly alert?: string | undefined;
  readonly gpu_model?: string | undefined;
  readonly gpus?: 'in_use' | 'free' | 'unavailable' | undefined;
  readonly prefix?: string | undefined;
}

export interface SortedWorkFilter extends Omit<WorkSearch, 'statuses' | 'order'> {
  readonly sort: WorkSort;
  /** Statuses or their groups, with commas between them. */
  readonly status?: string | undefined;
}

/** By default, the hour before now. A duration in `since` counts back from `until`. */
export type TimeWindow = Pick<StoryRange, 'since' | 'until'>;

function queryOf({ since, until }: TimeWindow) {
  return { since: timeOf(since), until: timeOf(until) };
}

export class OverviewCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Returns the alerts, and the numbers of machines and GPUs. */
  get(options?: ReadOptions): Promise<Overview> {
    return this.#calls.read('/v1/overview', options);
  }

  /** Returns an alert about items, with a page of these items. */
  items(alert_id: string, options: ListOptions = {}): Promise<AlertItems> {
    const { limit, cursor } = options;
    return this.#calls.read(path`/v1/overview/alerts/${alert_id}`, options, { limit, cursor });
  }

  /** Returns a page of items, sorted by a column, such as `-duration`. The node reads all matching items for it. */
  work(which: SortedWorkFilter, options?: ListOptions): Promise<Page<WorkView>> {
    return this.#calls.page('/v1/overview/work', { ...which }, options);
  }

  /** Returns a page of machines, with their GPUs, their items and their load. */
  fleet(which: FleetFilter = {}, options?: ListOptions): Promise<Page<FleetMachine>> {
    return this.#calls.page('/v1/fleet', { ...which }, options);
  }

  /** Returns the counts of items and used GPUs in steps of time. */
  async activity(
    which: TimeWindow & { readonly queue?: string | undefined } = {},
    options?: ReadOptions,
  ): Promise<ActivitySteps> {
    checkOptions(which, ['since', 'until', 'queue']);
    return this.#calls.read('/v1/activity', options, { ...queryOf(which), queue: which.queue });
  }

  /** Returns a page of machines, with their attempts in a window of time. */
  async timeline(
    which: TimeWindow & Pick<FleetFilter, 'prefix'> = {},
    options: ListOptions = {},
  ): Promise<Timeline> {
    checkOptions(which, ['since', 'until', 'prefix']);
    const { limit, cursor } = options;
    const query = { ...queryOf(which), prefix: which.prefix, limit, cursor };
    return this.#calls.read('/v1/timeline', options, query);
  }
}
