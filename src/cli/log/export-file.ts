/**
 * The target file of a log export, and its manifest. The manifest records how much of the file is complete, so that an
 * interrupted export can resume.
 *
 * ```
 *  absent ── open ──▶ writing ── checkpoint every few MiB: sync the file, then replace the manifest ──▶ complete
 *                        ▲                          │ interrupted
 *                        └──────────────────────────┘ resume: truncate to the length in the manifest
 * ```
 */
import { createHash } from 'node:crypto';
import { type FileHandle, open, readFile, rename, writeFile } from 'node:fs/promises';
import { z } from 'zod';
import type { AuditEntry } from '../../log/format/audit-record.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import { EXPORT_FORMATS } from './export-formats.ts';

export type ExportFormat = (typeof EXPORT_FORMATS)[number];

const MANIFEST = z.object({
  group: z.string(),
  format: z.enum(EXPORT_FORMATS),
  from: z.int(),
  /** The options that select entries by their content, if there are any. */
  filter: z.string().optional(),
  /** The index of the last entry in the file. */
  last: z.int(),
  /** SHA-256 of the last entry's frame. A resumed export uses it to check that it reads the same log. */
  last_frame: z.string(),
  /** The length of the complete prefix of the file. */
  bytes: z.int(),
  complete: z.boolean(),
});
export type Manifest = z.output<typeof MANIFEST>;

/** Bytes written between checkpoints. */
const CHECKPOINT_BYTES = 8 * 1024 * 1024;

export function manifestPath(path: string): string {
  return `${path}.manifest.json`;
}

export function hashFrame(frame: Uint8Array): string {
  return createHash('sha256').update(frame).digest('hex');
}

/**
 * Reads the manifest of the export at `path`.
 * @throws CommandError if the manifest is missing or invalid.
 */
export async function readManifest(path: string): Promise<Manifest> {
  const text = await readFile(manifestPath(path), 'utf8').catch(() => '');
  const read = MANIFEST.safeParse(jsonOf(text));
  if (read.success) return read.data;
  throw new CommandError(
    EXIT.usage,
    `there is no export to resume: ${manifestPath(path)} is missing or not a manifest; leave --resume out to start a new one`,
  );
}

function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

export class ExportFile {
  readonly #path: string;
  readonly #file: FileHandle;
  #manifest: Manifest;
  #unvouched = 0;

  private constructor(path: string, file: FileHandle, manifest: Manifest) {
    this.#path = path;
    this.#file = file;
    this.#manifest = manifest;
  }

  /**
   * Starts a new export. Never overwrites a file.
   * @throws CommandError if the file exists.
   */
  static async create(path: string, manifest: Manifest): Promise<ExportFile> {
    const file = new ExportFile(path, await openFile(path, 'wx'), manifest);
    // Checkpoint immediately, so that the export can be resumed even before its first entry.
    await file.#checkpoint();
    return file;
  }

  /** Resumes an export. Truncates any data written after the last checkpoint. */
  static async resume(path: string, manifest: Manifest): Promise<ExportFile> {
    const file = await openFile(path, 'r+');
    const { size } = await file.stat();
    if (size >= manifest.bytes) {
      await file.truncate(manifest.bytes);
      return new ExportFile(path, file, manifest);
    }
    await file.close();
    throw new CommandError(
      EXIT.usage,
      `${path} is shorter than its manifest says; export it again`,
    );
  }

  get manifest(): Manifest {
    return this.#manifest;
  }

  /** Appends encoded entries. `last` is the last entry in `bytes`. */
  async append(bytes: Uint8Array, last: AuditEntry): Promise<void> {
    // A write can be short, for example when the disk fills up.
    for (let done = 0; done < bytes.length;) {
      const position = this.#manifest.bytes + done;
      done += (await this.#file.write(bytes, done, bytes.length - done, position)).bytesWritten;
    }
    this.#manifest = {
      ...this.#manifest,
      last: last.index,
      last_frame: hashFrame(last.frame),
      bytes: this.#manifest.bytes + bytes.length,
    };
    this.#unvouched += bytes.length;
    if (this.#unvouched >= CHECKPOINT_BYTES) await this.#checkpoint();
  }

  async finish(): Promise<void> {
    this.#manifest = { ...this.#manifest, complete: true };
    await this.#checkpoint();
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  /** Syncs the file before replacing the manifest, so that the manifest never covers data that is not durable. */
  async #checkpoint(): Promise<void> {
    await this.#file.sync();
    const unnamed = `${manifestPath(this.#path)}.writing`;
    await writeFile(unnamed, `${JSON.stringify(this.#manifest, null, 2)}\n`, { flush: true });
    await rename(unnamed, manifestPath(this.#path));
    this.#unvouched = 0;
  }
}

async function openFile(path: string, flags: 'wx' | 'r+'): Promise<FileHandle> {
  try {
    return await open(path, flags);
  } catch (error) {
    throw openError(path, error);
  }
}

function openError(path: string, error: unknown): CommandError {
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === 'EEXIST')
    return new CommandError(
      EXIT.usage,
      `${path} exists; continue it with --resume, or name another file`,
    );
  return new CommandError(
    EXIT.disk,
    `${path} cannot be written: ${message}; check the directory, its permissions and its free space`,
  );
}
