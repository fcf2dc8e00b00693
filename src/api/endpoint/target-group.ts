/**
 * Which group a request means: `main`, unless `group` in its body or query names another.
 *
 * A group that rests is brought into memory. The name of a group that is over may be used again, and a node that is
 * behind in `main` may still know the old group. So a client may say which one it means:
 *
 *   {"group": "job/7", "incarnation": 41, …}     41: the entry of `main` that created it
 */
import { z } from 'zod';
import { liveGroup, liveGroupNamed } from '../../projections/groups/group-table.ts';
import { tokenOffset } from '../../projections/machine/histories.ts';
import type { Group } from '../../protocols/group/group.ts';
import { problem, type Problem } from '../wire/problem.ts';
import { type Incoming, refusal, type Reply, type Serving } from './endpoint.ts';
import { COUNT, MAIN } from './fields.ts';
import { staleness, unknownGroup, notApplied } from './query.ts';

/** Fields of a body that is written to a group. */
export const MEANT = {
  group: z.string().min(1).max(255).default(MAIN),
  incarnation: z
    .int()
    .min(1)
    .optional()
    .describe(
      'Write only to the group that this entry of `main` created, not to a later group of the same name.',
    ),
};

/** The query of a read that any group can answer. */
export const IN_GROUP = {
  group: z
    .string()
    .min(1)
    .max(255)
    .optional()
    .describe('The group that has the job, such as `job/7`; by default, `main`.'),
};

/** The same of a typed write. */
export const MEANT_IN_QUERY = {
  ...IN_GROUP,
  incarnation: COUNT.optional().describe(
    'Write only to the group that this entry of `main` created, not to a later group of the same name.',
  ),
};

const NAMES = /\{(\w+)\}/g;

/** The names in braces of a path. */
export function namesIn(template: string): readonly string[] {
  return [...template.matchAll(NAMES)].map(([, name]) => name as string);
}

export interface Meant {
  readonly group: string;
  readonly incarnation?: number | undefined;
}

type Found =
  | { readonly kind: 'found'; readonly group: Group }
  | { readonly kind: 'problem'; readonly problem: Problem };

interface Wait {
  readonly timeout: number;
  readonly incoming: Incoming;
}

/** Runs `write` on the group. For `main` it runs at once, so that the commands of a frame are proposed in their order. */
export async function inMeantGroup(
  serving: Serving,
  meant: Meant,
  wait: Wait,
  write: (group: Group) => Reply | Promise<Reply>,
): Promise<Reply> {
  if (meant.group === MAIN && meant.incarnation === undefined) return write(serving.node.main);
  const found = await meantGroup(serving, meant, wait);
  return found.kind === 'problem' ? refusal(found.problem) : write(found.group);
}

function meantGroup(serving: Serving, meant: Meant, wait: Wait): Promise<Found> {
  const { group: name, incarnation } = meant;
  return incarnation === undefined
    ? named(serving, name, wait)
    : createdBy(serving, { name, incarnation }, wait);
}

async function named(serving: Serving, name: string, wait: Wait): Promise<Found> {
  const group = name === MAIN ? serving.node.main : await other(serving, name, wait);
  return group === undefined ? refused(unknownGroup(name)) : { kind: 'found', group };
}

/** A write often follows the creation of its group at once, and may come to a node that has not applied that yet. */
async function other(
  serving: Serving,
  name: string,
  { timeout, incoming }: Wait,
): Promise<Group | undefined> {
  const { node } = serving;
  const state = (): string | undefined => liveGroupNamed(node.main.machine.tables, name)?.state;
  const until = node.clock.monotonic() + timeout / 4;
  if (state() === undefined)
    await staleness(
      node.main,
      { consistency: 'linearizable', timeout: timeout / 4 },
      { serving, incoming },
    );
  while (state() === 'created' && node.clock.monotonic() < until)
    await new Promise<void>((resolve) => void node.clock.after(FOUNDING_MS, resolve));
  return node.wake(name);
}

/** How often it is looked whether a new group has its members. */
const FOUNDING_MS = 10;

/** Waits until this node knows the entry of `main`: before, the name may be that of an older group. */
async function createdBy(
  serving: Serving,
  { name, incarnation }: { readonly name: string; readonly incarnation: number },
  { timeout, incoming }: Wait,
): Promise<Found> {
  const { main } = serving.node;
  // An incarnation is a token: after a restore it is above the index of its entry.
  const index = incarnation - tokenOffset(main.machine.tables);
  // The other half is for the answer.
  const wait = { index, within: timeout / 2, signal: incoming.gone() };
  const waited = await serving.applied(main).reaches(wait);
  if (waited !== 'reached') return refused(notApplied(waited, `entry ${index} of main`));
  if (liveGroup(main.machine.tables, name)?.incarnation === incarnation)
    return named(serving, name, { timeout, incoming });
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
