/**
 * Stores finished results in a directory, one file each. Several processes may share the directory without locks,
 * because a file is written once, under a name that no other content has.
 *
 * ```
 *  train-7.3f9c…e1.result.json       the id, for people, and 128 bits of the SHA-256 of the content
 *  {"format":1,"work_id":"train-7","token":42,"added_at":…,"claimed_at":…,"history":"…","result":{…}}
 * ```
 *
 * A file is written under a temporary name, synced and renamed. Files with other names are never touched.
 */
import { createHash } from 'node:crypto';
import {
  access,
  constants,
  mkdir,
  open,
  readdir,
  readFile,
  rename,
  rm,
  stat,
} from 'node:fs/promises';
import { join } from 'node:path';
import type { Milliseconds } from '../../base/time.ts';
import { serializeBody } from '../connection/checks.ts';
import type { ClaimIdentity } from './claim-identity.ts';

export interface FinishedResult extends ClaimIdentity {
  /** The history id of the log that granted the claim, if the node sent it. */
  readonly history: string | undefined;
  readonly result: Readonly<Record<string, unknown>>;
}

export interface ResultFile {
  readonly name: string;
  readonly text: string;
}

const FORMAT = 1;
const RESULT_NAME = /^[\w-]*\.[0-9a-f]{32}\.result\.json$/;
const TEMPORARY_NAME = /\.result\.json\.[\w-]+\.tmp$/;
const ID_LENGTH_MAX = 64;
/** Far above the largest result that the service accepts. */
const FILE_BYTES_MAX = 16 * 1024 * 1024;
/** A temporary file of this age belongs to a process that died while it wrote the file. */
const ABANDONED_MS: Milliseconds = 60 * 60_000;

/** @throws QuorateError if JSON cannot represent the result. */
export function encodeResult(finished: FinishedResult): ResultFile {
  const text = `${serializeBody({ format: FORMAT, ...finished })}\n`;
  const id = finished.work_id.slice(0, ID_LENGTH_MAX).replaceAll(/[^\w-]/g, '_');
  return { name: `${id}${suffixOf(text)}`, text };
}

function suffixOf(text: string): string {
  return `.${createHash('sha256').update(text).digest('hex').slice(0, 32)}.result.json`;
}

function decodeResult({ name, text }: ResultFile): FinishedResult {
  if (!name.endsWith(suffixOf(text))) throw new Error('its content does not match its checksum');
  const { format, ...finished } = JSON.parse(text) as FinishedResult & { readonly format: unknown };
  if (format !== FORMAT) throw new Error('a newer release has written it');
  return finished;
}

export class ResultFiles {
  readonly directory: string;
  readonly #newKey: () => string;

  constructor(directory: string, newKey: () => string) {
    this.directory = directory;
    this.#newKey = newKey;
  }

  pathOf(name: string): string {
    return join(this.directory, name);
  }

  /**
   * Creates the directory, and removes abandoned temporary files.
   * @throws if the directory cannot be written.
   */
  async prepare(now: Milliseconds): Promise<void> {
    await this.#create();
    await access(this.directory, constants.W_OK);
    for (const name of await this.#list(TEMPORARY_NAME))
      // Another worker may rename or remove the file meanwhile.
      await this.#removeIfOlder(name, now - ABANDONED_MS).catch(() => undefined);
  }

  /** Resolves when the file would survive a power cut. */
  async write({ name, text }: ResultFile): Promise<void> {
    const temporary = this.pathOf(`${name}.${this.#newKey()}.tmp`);
    await this.#create();
    try {
      await writeSynced(temporary, text);
      await rename(temporary, this.pathOf(name));
    } catch (error) {
      await rm(temporary, { force: true });
      throw error;
    }
    // Some file systems cannot sync a directory. The file is complete there, too.
    await syncDirectory(this.directory).catch(() => undefined);
  }

  /** Returns the names of the result files. */
  list(): Promise<readonly string[]> {
    return this.#list(RESULT_NAME);
  }

  /** @throws if the file is missing or damaged. */
  async read(name: string): Promise<FinishedResult> {
    const path = this.pathOf(name);
    if ((await stat(path)).size > FILE_BYTES_MAX) throw new Error('it is too large for a result');
    return decodeResult({ name, text: await readFile(path, 'utf8') });
  }

  /** The removal is not synced. A file that comes back after a power cut is recognised as handed in. */
  remove(name: string): Promise<void> {
    return rm(this.pathOf(name), { force: true });
  }

  async #create(): Promise<void> {
    await mkdir(this.directory, { recursive: true, mode: 0o700 });
  }

  async #list(pattern: RegExp): Promise<readonly string[]> {
    const entries = await readdir(this.directory, { withFileTypes: true });
    return entries.filter((one) => one.isFile() && pattern.test(one.name)).map(({ name }) => name);
  }

  async #removeIfOlder(name: string, time: Milliseconds): Promise<void> {
    if ((await stat(this.pathOf(name))).mtimeMs < time) await this.remove(name);
  }
}

async function writeSynced(path: string, text: string): Promise<void> {
  const file = await open(path, 'wx', 0o600);
  try {
    await file.writeFile(text);
    await file.sync();
  } finally {
    await file.close();
  }
}

async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path, 'r');
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}
