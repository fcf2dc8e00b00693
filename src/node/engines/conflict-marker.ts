/**
 * The file `second-cluster.json` in a data directory records that its store founded a second cluster, or belongs to a
 * cluster that was replaced (`protocols/membership/second-cluster.ts`). The node does not start on that store again,
 * even if no member of the other cluster is running.
 */
import { readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { isNotFound, syncDirectory } from '../../log/store/directory.ts';
import { toLogError, LogError } from '../../log/format/log-error.ts';

const FILE_NAME = 'second-cluster.json';

const CONFLICT = z.object({
  /** The store that must not serve. */
  store_id: z.string(),
  /** The first cluster, the member that reported the conflict, and the addresses of that member. */
  cluster_id: z.string(),
  reported_by: z.string(),
  addresses: z.array(z.string()),
  /** Set if `cluster_id` was recovered from the cluster of this store. */
  is_superseded: z.boolean().optional(),
});
export type Conflict = z.output<typeof CONFLICT>;

/** Writes the marker atomically. It is durable when the promise resolves. */
export async function markConflict(directory: string, conflict: Conflict): Promise<void> {
  const path = join(directory, FILE_NAME);
  await writeFile(`${path}.new`, `${JSON.stringify(conflict)}\n`, { flush: true });
  await rename(`${path}.new`, path);
  await syncDirectory(directory);
}

/** @throws LogError `foreign-store` if the store is marked, or if the marker cannot be parsed. */
export async function assertNoConflict(directory: string, storeId: string): Promise<void> {
  const text = await readMarker(directory);
  if (text === undefined) return;
  const conflict = parseMarker(text);
  if (conflict.store_id === storeId) throw conflictError(conflict);
}

export function conflictError(conflict: Conflict): LogError {
  const { cluster_id, reported_by, addresses, is_superseded } = conflict;
  const [address = 'ADDRESS'] = addresses;
  if (is_superseded === true)
    return new LogError(
      'foreign-store',
      `the cluster of this node was given up: \`quorate recover\` replaced it with ${cluster_id}, which runs at ${reported_by}; ` +
        `to join it, move the data directory away and start with --join ${address}; ` +
        `to keep the old cluster instead, stop every node of the recovered one and delete ${FILE_NAME}`,
    );
  return new LogError(
    'foreign-store',
    `this node began a second cluster: ${reported_by} lists it as a member of the older cluster ${cluster_id}; ` +
      `to rejoin, move the data directory away and start with --join ${address}; ` +
      `to keep this cluster instead, stop every node of the older one and delete ${FILE_NAME}`,
  );
}

async function readMarker(directory: string): Promise<string | undefined> {
  try {
    return await readFile(join(directory, FILE_NAME), 'utf8');
  } catch (error) {
    if (isNotFound(error)) return undefined;
    throw toLogError(error);
  }
}

function parseMarker(text: string): Conflict {
  try {
    return CONFLICT.parse(JSON.parse(text));
  } catch {
    throw new LogError(
      'foreign-store',
      `${FILE_NAME} is damaged; it marks a node that began a second cluster; move the data directory away and start with --join`,
    );
  }
}
