/**
 * The files in which the workers of a machine record their GPUs.
 *
 * ```
 *  quorate-gpus-UUID.json   { scope, worker: { pid, started }, holders: [{ pid, started }], devices: [{ index, uuid }] }
 * ```
 *
 * Each worker writes only its own file, and judges the others by their processes. A file that was left behind
 * therefore blocks nobody, even if it belongs to another user and cannot be removed.
 */
import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { PROCESS_ID } from '../processes/process-identity.ts';

const RECORD = z.object({
  scope: z.string(),
  worker: PROCESS_ID,
  /** The processes that keep the devices in use after the worker has died. */
  holders: z.array(PROCESS_ID),
  /** Null while the worker is choosing. */
  devices: z.array(z.object({ index: z.int().optional(), uuid: z.string().optional() })).nullable(),
});
export type GpuRecord = Readonly<z.output<typeof RECORD>>;

export interface StoredRecord extends GpuRecord {
  readonly path: string;
  /** In milliseconds since the epoch. */
  readonly writtenAt: number;
}

const RECORD_NAME = /^quorate-gpus-[\w-]+\.json$/;
const RECORD_BYTES_MAX = 2 ** 20;
const READABLE_BY_ALL = 0o644;

/** Returns a directory that all users share. `/dev/shm` is also shared by services that have a private `/tmp`. */
export function recordDirectory(env: NodeJS.ProcessEnv): string {
  return env['QUORATE_GPU_LOCK_DIR'] || (fs.existsSync('/dev/shm') ? '/dev/shm' : '/tmp');
}

export class GpuRecords {
  readonly directory: string;
  readonly #own: string;

  constructor(directory: string) {
    this.directory = directory;
    this.#own = join(directory, `quorate-gpus-${randomUUID()}.json`);
  }

  /** Replaces this worker's record atomically. */
  write(record: GpuRecord): void {
    const draft = `${this.#own}.${randomUUID()}`;
    try {
      fs.mkdirSync(this.directory, { recursive: true });
      fs.writeFileSync(draft, JSON.stringify(record), { flag: 'wx' });
      // The umask must not hide the record from the workers of other users.
      fs.chmodSync(draft, READABLE_BY_ALL);
      fs.renameSync(draft, this.#own);
    } catch (error) {
      this.remove(draft);
      throw error;
    }
  }

  /** Removes a record if this user may. Default: this worker's. */
  remove(path = this.#own): void {
    try {
      fs.unlinkSync(path);
    } catch {
      // A record that stays is ignored once its processes have ended.
    }
  }

  /** Returns the records of the other workers. Files that are not records are skipped. */
  readOthers(): readonly StoredRecord[] {
    return fs
      .readdirSync(this.directory)
      .filter((name) => RECORD_NAME.test(name))
      .map((name) => join(this.directory, name))
      .filter((path) => path !== this.#own)
      .flatMap(readRecord);
  }
}

function readRecord(path: string): readonly StoredRecord[] {
  try {
    const stats = fs.lstatSync(path);
    if (!stats.isFile() || stats.size > RECORD_BYTES_MAX) return [];
    const record = RECORD.parse(JSON.parse(fs.readFileSync(path, 'utf8')));
    return [{ ...record, path, writtenAt: stats.mtimeMs }];
  } catch {
    return [];
  }
}
