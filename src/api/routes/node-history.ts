/**
 * Reads the history of one node from the log, newest first. Each fact about a node links to the entry of the previous
 * change, so a page costs one read per entry, regardless of the length of the log.
 *
 * ```
 *  row.entry_index ─▶ entry 90: dead ─ before: 41 ─▶ entry 41: drained ─ before: 7 ─▶ entry 7: registered ─ before: 0
 * ```
 */
import { z } from 'zod';
import { decodeEntry, type Entry, packr } from '../../log/format/command.ts';
import { Compacted } from '../../log/format/log-error.ts';
import type { Fact, Outcome } from '../../projections/state-machine/outcome.ts';
import {
  NODE_LEVELS,
  NODE_STATES,
  NODES,
  type NodeRow,
} from '../../projections/nodes/node-table.ts';
import type {
  MembershipEvent,
  NodeFacts as MembershipFacts,
} from '../../projections/nodes/nodes.ts';
import type { BenchFacts } from '../../projections/work-queue/holders/bench.ts';
import type { Group } from '../../protocols/group/group.ts';
import type { RecordedEntry } from '../../protocols/group/history.ts';
import { pageOf } from '../responses/parts.ts';
import { ok, type Reply } from '../endpoint/endpoint.ts';
import { CURSOR, cursorOf, LIMIT } from '../endpoint/fields.ts';
import { notFound } from '../endpoint/query.ts';
import { ENTRY } from '../responses/fields.ts';

type NodeFacts = MembershipFacts | BenchFacts;

const WHAT = [
  'registered',
  'drained',
  'undrained',
  'benched',
  'unbenched',
  ...NODE_STATES,
  ...NODE_LEVELS,
] as const;

export const NodeEvent = z
  .object({
    index: ENTRY.index,
    at: ENTRY.at,
    what: z.enum(WHAT).describe('The change.'),
    actor: z.string().nullable().describe('The actor who made the change; null: not known.'),
    observers: z
      .array(z.string())
      .describe('Nodes that observed the change, if it was observed and not requested.'),
  })
  .meta({ id: 'FleetNodeEvent', description: 'A change of a node, from the log.' });
export type NodeEvent = z.output<typeof NodeEvent>;

export const NodeHistory = pageOf(NodeEvent).meta({
  id: 'FleetNodeHistory',
  description:
    'The changes of a node, newest first. Changes in trimmed parts of the log are missing.',
});

/** The maximum page size. It is small because each event costs a disk read. */
const EVENTS_MAX = 100;
export const HISTORY_QUERY = {
  limit: LIMIT.default(20).describe(`The number of changes, at most ${EVENTS_MAX}.`),
  cursor: CURSOR.optional().describe('The `cursor` of the page before.'),
};

interface Wanted {
  readonly limit: number;
  readonly cursor?: readonly (string | number)[] | undefined;
}

export async function nodeHistory(group: Group, node_id: string, wanted: Wanted): Promise<Reply> {
  const row = group.machine.tables.of(NODES).get(node_id);
  if (row === undefined) return notFound(`node with the id ${node_id}`);
  const limit = Math.min(wanted.limit, EVENTS_MAX);
  const { events, before } = await changesFrom(group, row, { limit, first: firstOf(row, wanted) });
  return ok({ items: events, cursor: cursorOf(before > 0 ? [before] : undefined) });
}

async function changesFrom(
  group: Group,
  { node_id }: NodeRow,
  { limit, first }: { readonly limit: number; readonly first: number },
): Promise<Change> {
  const events: NodeEvent[] = [];
  let before = first;
  while (before > 0 && events.length < limit) {
    const change = await changeAt(group, node_id, before);
    events.push(...change.events);
    ({ before } = change);
  }
  return { events, before };
}

function firstOf({ entry_index }: NodeRow, { cursor = [entry_index] }: Wanted): number {
  const [index] = cursor;
  // A cursor from another list, or beyond the newest change, yields an empty page.
  return Number.isSafeInteger(index) && Number(index) <= entry_index ? Number(index) : 0;
}

interface Change {
  readonly events: readonly NodeEvent[];
  /** The index of the previous change, or 0 at the start of the history or of the retained log. */
  readonly before: number;
}

const BEGINNING: Change = { events: [], before: 0 };

async function changeAt(group: Group, node_id: string, index: number): Promise<Change> {
  const recorded = await entryAt(group, index);
  if (recorded === undefined) return BEGINNING;
  return changeIn(decodeEntry(recorded.frame), recorded.outcome, node_id);
}

/** Reads one entry. Returns undefined if the entry has been compacted. */
async function entryAt({ history }: Group, index: number): Promise<RecordedEntry | undefined> {
  const found: RecordedEntry[] = [];
  try {
    for await (const chunk of history.read(index, { to: index })) found.push(...chunk);
  } catch (error) {
    if (!(error instanceof Compacted)) throw error;
  }
  return found[0];
}

function changeIn(entry: Entry, outcome: Uint8Array, node_id: string): Change {
  // The cast is safe because the state machine wrote the outcome and the page's checksum was verified.
  const facts = factsOf(packr.unpack(outcome) as Outcome, node_id);
  const [first] = facts;
  if (first === undefined) return BEGINNING;
  const { index, at, actor = null } = entry;
  const observers = observersIn(entry, node_id);
  const events = facts.map((fact) => ({ index, at, what: whatOf(fact), actor, observers }));
  return { events: events.reverse(), before: first.before };
}

function factsOf(outcome: Outcome, node_id: string): readonly NodeFacts[] {
  if (outcome.kind !== 'applied') return [];
  return outcome.facts.filter(isOfNode).filter((fact) => fact.node_id === node_id);
}

function isOfNode(fact: Fact): fact is NodeFacts {
  return fact.type in WORDS;
}

function observersIn({ data }: Entry, node_id: string): string[] {
  const { events = [] } = data as { readonly events?: readonly MembershipEvent[] };
  return events.find((event) => event.node_id === node_id)?.observers ?? [];
}

const WORDS: {
  readonly [Type in NodeFacts['type']]: (
    fact: Extract<NodeFacts, { readonly type: Type }>,
  ) => NodeEvent['what'];
} = {
  node_registered: () => 'registered',
  node_drained: () => 'drained',
  node_undrained: () => 'undrained',
  node_benched: () => 'benched',
  node_unbenched: () => 'unbenched',
  node_state_changed: ({ state }) => state,
  node_level_set: ({ level }) => level,
};

function whatOf(fact: NodeFacts): NodeEvent['what'] {
  // The cast is safe because the function is selected by the fact's type.
  const word = WORDS[fact.type] as (fact: NodeFacts) => NodeEvent['what'];
  return word(fact);
}
