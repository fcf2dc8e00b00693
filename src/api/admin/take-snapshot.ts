/** Implements `POST /v1/raft/snapshot`, which also erases the history that the operator has given up. */
import { z } from 'zod';
import { withTimeout } from '../../base/deadline.ts';
import { membersById } from '../../log/format/members.ts';
import type { Group } from '../../protocols/group/group.ts';
import type { ErasedHistory } from '../../protocols/group/history-eraser.ts';
import { ok, refusal, type Reply, type RequestContext } from '../endpoint/endpoint.ts';
import { Snapshots } from '../responses/log.ts';
import { INDEX } from '../../projections/state-machine/fields.ts';
import { problem, type Problem } from '../wire/problem.ts';
import { NO_LEADER } from '../wire/lost-majority.ts';

export const TAKE_SNAPSHOT = z.strictObject({
  forget: z
    .boolean()
    .optional()
    .describe('Erase the whole history from this node, not only what `LOG_RETENTION` trims.'),
});

export const SNAPSHOT_TAKEN = z.object({
  index: INDEX.describe('The last entry that the snapshot includes.'),
  snapshots: Snapshots,
  erased: z
    .object({
      node_id: z.string().describe('The node whose files were erased.'),
      up_to: INDEX.describe('The last entry that was erased.'),
      remaining: z.array(z.string()).describe('What still holds given-up history on this node.'),
      other_members: z.array(z.string()).describe('The members that have their own copies.'),
    })
    .optional()
    .describe('Present if the log is trimmed.'),
});

interface SnapshotRequest {
  readonly serving: RequestContext;
  readonly group: Group;
  readonly body: z.output<typeof TAKE_SNAPSHOT>;
  /** The remaining timeout in milliseconds. */
  readonly within: number;
}

export function takeSnapshot(request: SnapshotRequest): Promise<Reply> {
  const { serving, body, within } = request;
  const unfinished = problem(
    'commit-unknown',
    'the snapshot is still being written, or trimmed entries are being erased; GET /v1/raft shows when it is done',
  );
  const limit = { clock: serving.node.clock, within, otherwise: refusal(unfinished) };
  return withTimeout(body.forget === true ? forget(request) : snapshot(request), limit);
}

async function snapshot(request: SnapshotRequest): Promise<Reply> {
  return replyWith(request, await request.group.eraser.snapshot());
}

async function forget(request: SnapshotRequest): Promise<Reply> {
  const obstacle = checkForget(request.group);
  if (obstacle !== undefined) return refusal(obstacle);
  const erased = await request.group.eraser.forget();
  return erased === undefined
    ? refusal(problem('no-leader', NO_LEADER))
    : replyWith(request, erased);
}

function checkForget({ isReadOnly, eraser }: Group): Problem | undefined {
  if (isReadOnly)
    return problem('conflict', 'the group is sealed; delete its log, then forget in main');
  if (!eraser.keepsAll) return undefined;
  return problem(
    'conflict',
    'this node is set to keep its whole log; restart it with any LOG_RETENTION, such as 3650d',
  );
}

function replyWith({ serving, group }: SnapshotRequest, history: ErasedHistory): Reply {
  const { index, upTo: up_to, remaining } = history;
  const taken = { index, snapshots: group.snapshotStatus };
  if (up_to === 0) return ok(taken);
  const { nodeId: node_id } = serving.node;
  const other_members = [...membersById(group.members()).keys()].filter((id) => id !== node_id);
  return ok({ ...taken, erased: { node_id, up_to, remaining, other_members } });
}
