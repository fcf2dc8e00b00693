/**
 * Serves the newest snapshot of a group over HTTP. A backup of a trimmed log needs the snapshot as its starting point.
 * A snapshot can be large, so it is sent in parts:
 *
 * ```
 *  [8: index][8: content length][32: SHA-256 from the end of the file][content from `offset`, at most 4 MiB]
 * ```
 *
 * The node does not verify the content. The client checks the SHA-256 after it has received the last part.
 */
import { writeUint64 } from '../../log/format/integer.ts';
import type { Group } from '../../protocols/group/group.ts';
import { content, type Endpoint, type Reply } from '../endpoint/endpoint.ts';
import { GROUP_NAME, INDEX } from '../endpoint/fields.ts';
import { type ReadRequest, longQuery, notFound } from '../endpoint/query.ts';

const PART_BYTES_MAX = 4 * 1024 * 1024;
const HEAD_BYTES = 16;

const GROUP_PARAMS = { group: GROUP_NAME };
const PART = {
  index: INDEX.optional().describe('The snapshot of this entry; default: the newest.'),
  offset: INDEX.default(0).describe('Where in the content to begin.'),
};

async function part(asked: ReadRequest<typeof GROUP_PARAMS, typeof PART>): Promise<Reply> {
  const { group, query, serving } = asked;
  const index = query.index ?? (await newestOf(group));
  const snapshots = serving.node.log.snapshots(group.id);
  const listed = await snapshots.list();
  if (!listed.some((snapshot) => snapshot.index === index))
    return notFound(`snapshot of entry ${index}`, 'take a new one with POST /v1/raft/snapshot');
  const reader = await snapshots.open(index);
  try {
    const from = Math.min(query.offset, reader.bytes);
    const head = Buffer.alloc(HEAD_BYTES);
    writeUint64(head, index, 0);
    writeUint64(head, reader.bytes, 8);
    const bytes = await reader.readAt(from, PART_BYTES_MAX);
    return content(Buffer.concat([head, reader.digest, bytes]), {
      'content-type': 'application/octet-stream',
    });
  } finally {
    await reader.close();
  }
}

/** Returns the index of the newest snapshot. Takes a snapshot if there is none. */
function newestOf({ snapshots }: Group): Promise<number> {
  const { last_index } = snapshots.status;
  return last_index === 0 ? snapshots.take() : Promise.resolve(last_index);
}

export const SNAPSHOT: readonly Endpoint[] = [
  {
    ...longQuery({
      path: '/v1/groups/{group}/snapshot',
      operation: 'getSnapshot',
      summary: 'Get a part of the newest snapshot, as it is stored. `quorate backup` reads it.',
      params: GROUP_PARAMS,
      query: PART,
      consistency: 'local',
      problems: ['not-found'],
      reply: part,
    }),
    produces: ['application/octet-stream'],
  },
];
