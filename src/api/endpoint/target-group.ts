/**
 * Resolves the group that a request targets. The default is `main`, and `group` in the body or query selects another.
 *
 * An unloaded group is loaded on demand. The name of an ended group can be reused, and a node that lags in `main` may
 * still resolve the name to the old group. A client can therefore also specify the incarnation:
 *
 *   {"group": "job/7", "incarnation": 41, …}     41 is the entry of `main` that created the group
 */
import { z } from 'zod';
import { sleep } from '../../base/sleep.ts';
import { liveGroup, liveGroupByName } from '../../projections/groups/group-table.ts';
import { tokenOffset } from '../../projections/state-machine/histories.ts';
import type { Group } from '../../protocols/group/group.ts';
import { beyondMachine } from '../access/machine-rights.ts';
import { problem, type Problem } from '../wire/problem.ts';
import { type EndpointRequest, refusal, type Reply, type RequestContext } from './endpoint.ts';
import { COUNT, GROUP_NAME, MAIN } from './fields.ts';
import { waitUntilFresh, unknownGroup, notApplied } from './query.ts';

/** The body fields that select the target group of a write. */
export const TARGET_GROUP_FIELDS = {
  group: GROUP_NAME.default(MAIN),
  incarnation: z
    .int()
    .min(1)
    .optional()
    .describe(
      'Write only to the group that this entry of `main` created, not to a later group of the same name.',
    ),
};

/** The query parameter that selects the group of a read. */
export const GROUP_QUERY = {
  group: GROUP_NAME.optional().describe(
    'The group that has the job, such as `job/7`; by default, `main`.',
  ),
};

/** The query parameters that select the group of a write to a resource endpoint. */
export const TARGET_GROUP_QUERY = {
  ...GROUP_QUERY,
  incarnation: COUNT.optional().describe(
    'Write only to the group that this entry of `main` created, not to a later group of the same name.',
  ),
};

const NAMES = /\{(\w+)\}/g;

/** Returns the parameter names in a path template. */
export function pathParamNames(template: string): readonly string[] {
  return [...template.matchAll(NAMES)].map(([, name]) => name as string);
}

export interface TargetGroup {
  readonly group: string;
  readonly incarnation?: number | undefined;
}

type Found =
  | { readonly kind: 'found'; readonly group: Group }
  | { readonly kind: 'problem'; readonly problem: Problem };

interface Wait {
  readonly timeout: number;
  readonly incoming: EndpointRequest;
}

/** Runs `write` on the target group. For `main` it runs synchronously, so a frame's commands are proposed in order. */
export async function withTargetGroup(
  serving: RequestContext,
  meant: TargetGroup,
  wait: Wait,
  write: (group: Group) => Reply | Promise<Reply>,
): Promise<Reply> {
  if (meant.group === MAIN && meant.incarnation === undefined) return write(serving.node.main);
  const found = await resolveGroup(serving, meant, wait);
  return found.kind === 'problem' ? refusal(found.problem) : write(found.group);
}

function resolveGroup(serving: RequestContext, meant: TargetGroup, wait: Wait): Promise<Found> {
  const { group: name, incarnation } = meant;
  const { node } = serving.caller;
  if (node !== undefined) return Promise.resolve(refused(beyondMachine(node, 'use other groups')));
  return incarnation === undefined
    ? resolveByName(serving, name, wait)
    : resolveByIncarnation(serving, { name, incarnation }, wait);
}

async function resolveByName(serving: RequestContext, name: string, wait: Wait): Promise<Found> {
  const group = name === MAIN ? serving.node.main : await loadGroup(serving, name, wait);
  return group === undefined ? refused(unknownGroup(name)) : { kind: 'found', group };
}

/**
 * Loads a group other than `main`. Waits briefly for a new group, whose creation this node may not have applied yet.
 */
async function loadGroup(
  serving: RequestContext,
  name: string,
  { timeout, incoming }: Wait,
): Promise<Group | undefined> {
  const { node } = serving;
  const state = (): string | undefined => liveGroupByName(node.main.machine.tables, name)?.state;
  const until = node.clock.monotonic() + timeout / 4;
  if (state() === undefined)
    await waitUntilFresh(
      node.main,
      { consistency: 'linearizable', timeout: timeout / 4 },
      { serving, incoming },
    );
  while (state() === 'created' && node.clock.monotonic() < until)
    await sleep(node.clock, FOUNDING_MS);
  return node.wake(name);
}

/** The interval for polling whether a new group has its members. */
const FOUNDING_MS = 10;

/**
 * Resolves a group by incarnation. Waits for the entry that created it, because the name may refer to an older group.
 */
async function resolveByIncarnation(
  serving: RequestContext,
  { name, incarnation }: { readonly name: string; readonly incarnation: number },
  { timeout, incoming }: Wait,
): Promise<Found> {
  const { main } = serving.node;
  // An incarnation is a fencing token. After a restore, it is greater than the index of its entry.
  const index = incarnation - tokenOffset(main.machine.tables);
  // Leave half of the timeout for the write itself.
  const wait = { index, within: timeout / 2, signal: incoming.gone() };
  const waited = await serving.applied(main).waitFor(wait);
  if (waited !== 'reached') return refused(notApplied(waited, `entry ${index} of main`));
  if (liveGroup(main.machine.tables, name)?.incarnation === incarnation)
    return resolveByName(serving, name, { timeout, incoming });
  return refused(
    problem(
      'conflict',
      `the group ${name} that entry ${incarnation} created has ended; create it again, and send the new incarnation`,
    ),
  );
}

function refused(about: Problem): Found {
  return { kind: 'problem', problem: about };
}
