/**
 * Tracks the resources of a machine and how much of them its running items leave free.
 *
 * An item that requires whole GPUs gets unused GPUs. An item that requires a share of a GPU gets the fullest GPU that
 * still fits it, which keeps unused GPUs available.
 */
import type { ClaimedWork, ClaimFilter } from '../calls/types.ts';
import type { ClaimRequest } from '../calls/work-calls.ts';

const WHOLE_MILLI = 1000;

const NO_RESOURCES = { cpu_milli: 0, memory_mib: 0 } as const;
const NO_GPU = { count: 0 } as const;

/** Selects the items that a worker may claim. The worker sets `max` itself. */
export type WorkFilter = Omit<ClaimFilter, 'max'>;

type Requirements = ClaimedWork['requires'];

/** The resources allocated to one item. */
export interface Allocation {
  /** The zero-based indexes of the allocated GPUs. */
  readonly gpus: readonly number[];
  readonly giveBack: () => void;
}

export class Capacity {
  /** The resources of the machine when it runs nothing, or undefined if they are not counted. */
  readonly total: ClaimRequest['capacity'];
  readonly #filter: WorkFilter;
  /** The free capacity of each GPU, in thousandths. */
  readonly #gpus: number[];
  #cpuMilli: number;
  #memoryMib: number;

  constructor(filter: WorkFilter) {
    this.#filter = filter;
    this.#gpus = gpusOf(filter.gpu ?? NO_GPU);
    const { cpu_milli, memory_mib } = filter.resources ?? NO_RESOURCES;
    this.#cpuMilli = cpu_milli;
    this.#memoryMib = memory_mib;
    const gpus = this.#gpus.filter((free) => free === WHOLE_MILLI).length;
    this.total = this.isCounted ? { gpus, cpu_milli, memory_mib } : undefined;
  }

  /** Reports whether the filter specifies GPUs or resources that running items consume. */
  get isCounted(): boolean {
    return Boolean(this.#filter.gpu ?? this.#filter.resources);
  }

  /**
   * Returns the filter for a claim of up to `max` items. The service deducts each item from the free resources before
   * it chooses the next.
   */
  claimFilter(max: number): ClaimFilter {
    const { gpu, resources, ...filter } = this.#filter;
    return {
      ...filter,
      max,
      ...(gpu && { gpu: { ...gpu, ...this.#freeGpus() } }),
      ...(resources && {
        resources: { cpu_milli: this.#cpuMilli, memory_mib: this.#memoryMib },
      }),
    };
  }

  allocate({ requires }: Pick<ClaimedWork, 'requires'>): Allocation {
    const { cpu_milli, memory_mib } = requires;
    const { gpus, milli } = this.#choose(requires);
    const change = (sign: 1 | -1): void => {
      for (const gpu of gpus) this.#gpus[gpu] = (this.#gpus[gpu] ?? 0) - sign * milli;
      this.#cpuMilli -= sign * cpu_milli;
      this.#memoryMib -= sign * memory_mib;
    };
    change(1);
    return { gpus, giveBack: () => change(-1) };
  }

  /**
   * Returns the number of unused GPUs or, if there are none, the largest free share of one GPU. The service expects
   * this form.
   */
  #freeGpus(): { readonly count: number; readonly milli: number } {
    const whole = this.#gpus.filter((free) => free === WHOLE_MILLI).length;
    if (whole > 0) return { count: whole, milli: WHOLE_MILLI };
    const milli = Math.max(0, ...this.#gpus);
    return { count: Math.min(milli, 1), milli };
  }

  #choose({ min_gpus, min_gpu_milli }: Requirements): {
    readonly gpus: readonly number[];
    readonly milli: number;
  } {
    const isShare = min_gpus <= 1 && min_gpu_milli % WHOLE_MILLI > 0;
    const milli = isShare ? min_gpu_milli : WHOLE_MILLI;
    const count = isShare ? 1 : Math.max(min_gpus, Math.min(min_gpu_milli, 1));
    const fitting = [...this.#gpus.entries()].filter(([, free]) => free >= milli);
    fitting.sort(([, one], [, other]) => one - other);
    return { gpus: fitting.slice(0, count).map(([gpu]) => gpu), milli };
  }
}

function gpusOf({
  count = 1,
  milli = WHOLE_MILLI,
}: Omit<NonNullable<WorkFilter['gpu']>, 'model'>): number[] {
  // A `milli` below 1000 describes the free share of a single GPU.
  return milli < WHOLE_MILLI ? [milli] : Array.from({ length: count }, () => WHOLE_MILLI);
}
