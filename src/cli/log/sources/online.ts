/**
 * Reads the log of a running node over HTTP. Stored frames and outcomes are fetched in batches, up to the node's
 * applied index at the start of the audit.
 */
import type { ReadOptions } from '../../../client/client.ts';
import type { AuditRecord } from '../../../log/format/audit-record.ts';
import type { Service } from '../../terminal/connection.ts';
import { decodeRecords } from './recorded-bytes.ts';
import type { LivePosition, LogSource, Records } from './source.ts';

/** Entries per request. This is the maximum that a node returns. */
const PART_ENTRIES = 1_000;

/**
 * Opens a group's log on a running node.
 * @param consistency `linearizable` includes every write that was acknowledged before the call
 */
export async function openNode(
  service: Service,
  group: string,
  consistency: ReadOptions['consistency'] = 'local',
): Promise<LogSource<Records> & { readonly live: LivePosition }> {
  const { client, call } = service;
  const stats = await client.log.stats({ group }, { ...call, consistency });
  const { oldest: first, applied: last, digest, snapshots } = stats;
  const evidence = {
    group: { id: group, incarnation: 0 },
    first,
    last,
    read: (from: number) => parts(service, group, { from, last }),
    snapshots: [],
  };
  return {
    name: client.url,
    evidence,
    service,
    storeFaults: [],
    live: { index: last, digest },
    snapshotIndices: snapshots.last_index === 0 ? [] : [snapshots.last_index],
    close: () => Promise.resolve(),
  };
}

async function* parts(
  { client, call }: Service,
  group: string,
  { from, last }: { readonly from: number; readonly last: number },
): AsyncGenerator<readonly AuditRecord[]> {
  for (let next = from; next <= last;) {
    const limit = Math.min(PART_ENTRIES, last - next + 1);
    const bytes = await client.log.frames({ after: next - 1, limit, group }, call);
    const part = [...decodeRecords({ bytes, where: `answer after ${next - 1}`, index: next })];
    yield part;
    // Stop on an empty response. The remaining entries are reported as missing.
    if (part.length === 0) return;
    next += part.length;
  }
}
