/** The machines, the kinds of work and the errors of the made-up fleet. */
import { createHash } from 'node:crypto';
import type { WorkView } from '../../src/projections/work-queue/queries.ts';

export interface Machine {
  readonly id: string;
  readonly model: string | null;
  readonly gpus: number;
  /** The number of items that it runs at a time. */
  readonly slots: number;
  readonly queue: string;
  readonly datacenter: string;
}

const RACKS = [
  { count: 12, name: 'h100', model: 'H100', gpus: 8, slots: 2, queue: 'train' },
  { count: 20, name: 'a100', model: 'A100', gpus: 4, slots: 4, queue: 'selfplay' },
  { count: 10, name: 'l40s', model: 'L40S', gpus: 2, slots: 2, queue: 'evaluate' },
  { count: 8, name: 'cpu', model: null, gpus: 0, slots: 2, queue: 'export' },
] as const;

export const MACHINES: readonly Machine[] = RACKS.flatMap(({ count, name, ...rack }) =>
  Array.from({ length: count }, (_nothing, number) => ({
    ...rack,
    id: `${name}-${String(number + 1).padStart(2, '0')}`,
    datacenter: number % 3 === 0 ? 'west' : 'east',
  })),
);

export const DEAD_MACHINE = 'h100-07';
/** The queue that no worker serves: its name is misspelled. */
export const UNSERVED_QUEUE = 'evalute';

export interface Kind {
  readonly type: string;
  readonly gpus: number;
  /** The usual duration of an attempt. */
  readonly minutes: number;
  /** The items that are added per minute. */
  readonly rate: number;
}

/** The kind of work in each queue. */
export const KINDS: Readonly<Record<string, Kind>> = {
  train: { type: 'finetune', gpus: 4, minutes: 24, rate: 0.85 },
  selfplay: { type: 'selfplay', gpus: 1, minutes: 14, rate: 5 },
  evaluate: { type: 'gauntlet', gpus: 1, minutes: 8, rate: 1.7 },
  export: { type: 'export-onnx', gpus: 0, minutes: 5, rate: 1.5 },
};

export const OUT_OF_MEMORY = `exit code 1
Traceback (most recent call last):
  File "/srv/jobs/gauntlet.py", line 212, in <module>
    main(parse_args())
  File "/srv/jobs/gauntlet.py", line 168, in main
    policy, value = model(batch.to(device))
                    ^^^^^^^^^^^^^^^^^^^^^^^
torch.OutOfMemoryError: CUDA out of memory. Tried to allocate 6.25 GiB`;

export const MISSING_FILE = `exit code 1
Traceback (most recent call last):
  File "/srv/jobs/export.py", line 41, in <module>
    state = torch.load(args.checkpoint)
            ^^^^^^^^^^^^^^^^^^^^^^^^^^^
FileNotFoundError: [Errno 2] No such file or directory: '/data/models/hex8/best.pt'`;

/** Returns a number from 0 to 1 that depends only on the text, so that runs are repeatable. */
export function chanceOf(text: string): number {
  return createHash('sha256').update(text).digest().readUInt16BE() / 2 ** 16;
}

/** Returns how long an attempt takes. */
export function durationOf({ queue, work_id, config }: WorkView): number {
  const minutes = 'error' in config ? 1 : (KINDS[queue]?.minutes ?? 1);
  return minutes * (0.4 + 1.2 * chanceOf(work_id)) * 60_000;
}
