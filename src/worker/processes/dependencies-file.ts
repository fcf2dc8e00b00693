/** Hands the results of an item's dependencies to its command, which has no access token to read them itself. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type ClaimedWork, WorkFailure } from '../../client/client.ts';

/**
 * Writes the dependencies into the item's folder as one JSON object, and returns the path for
 * `QUORATE_DEPENDENCIES_FILE`. Returns undefined for an item without dependencies.
 * @throws WorkFailure if the file cannot be written.
 */
export async function writeDependencies(
  { depends_on }: Pick<ClaimedWork, 'depends_on'>,
  { dependencies }: { readonly dependencies?: () => Promise<object> },
  folder: string | undefined,
): Promise<string | undefined> {
  if (dependencies === undefined || depends_on.length === 0) return undefined;
  // As with the result file, a worker without a writable folder still runs its command.
  return folder && write(join(folder, 'dependencies.json'), await dependencies());
}

async function write(file: string, dependencies: object): Promise<string> {
  try {
    await writeFile(file, `${JSON.stringify(dependencies)}\n`);
    return file;
  } catch (error) {
    throw new WorkFailure(
      `the results of the dependencies cannot be written: ${(error as Error).message}; make room, or point TMPDIR of the worker to another disk`,
    );
  }
}
