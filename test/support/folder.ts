/** Temporary folders that are deleted when the test finishes. */
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';

const MEMORY = '/dev/shm';

/** Creates a folder in the system's temporary directory. */
export function temporaryFolder(): Promise<string> {
  return folderIn(tmpdir());
}

/** Creates a folder in memory if possible, for large data that need not be durable. */
export function memoryFolder(): Promise<string> {
  return folderIn(existsSync(MEMORY) ? MEMORY : tmpdir());
}

async function folderIn(parent: string): Promise<string> {
  const folder = await mkdtemp(join(parent, 'quorate-'));
  onTestFinished(() => rm(folder, { recursive: true, force: true, maxRetries: 5 }));
  return folder;
}
