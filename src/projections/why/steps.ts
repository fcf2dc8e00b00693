/** Turns a fact or a refusal into a step: its words, its cause and its structured fields. */
import { findCause } from './causes.ts';
import { type Lookups, type Occurrence, resultsOf } from './story-log.ts';
import type { StoryEvent, StoryStep } from './story.ts';
import type { Fields } from './template.ts';
import { describeFact } from './wordings.ts';

function listIn(value: unknown): readonly Fields[] {
  return Array.isArray(value) ? value.map((element) => Object(element)) : [];
}

function batchOf(items: readonly unknown[]): Fields {
  return { batch: items.length > 1 ? items.length : undefined };
}

/** Returns the element of a batch command that the fact is about. */
function itemOf({ entry, fact }: Occurrence): Fields {
  const items = listIn(entry.data['items']);
  return { ...items[Number(fact['position'])], ...batchOf(items) };
}

/** Fields that the words of a fact need, and that neither the fact nor the top of its command has. */
const DETAILS: ReadonlyMap<string, (occurrence: Occurrence) => Fields> = new Map(
  Object.entries<(occurrence: Occurrence) => Fields>({
    work_added: itemOf,
    refused: itemOf,
    work_claimed: (occurrence) => ({
      how: occurrence.entry.data['work_id'] === null ? 'by filter' : 'by id',
      ...batchOf(resultsOf(occurrence)),
    }),
    // Workers send `late` with every result, in case the lease has ended. Only the fact shows whether it had.
    work_completed: () => ({ late: false }),
    node_registered: ({ entry }) => Object(entry.data['worker']),
    node_state_changed: ({ entry, fact }) => ({
      observers: listIn(entry.data['events']).find(({ node_id }) => node_id === fact['node_id'])?.[
        'observers'
      ],
    }),
    job_placed: ({ fact }) => ({
      passed_over: listIn(fact['ruled_out']).map(
        ({ node_id, reason }) => `${String(node_id)} (${String(reason)})`,
      ),
    }),
  }),
);

const MACHINE_FIELDS = [
  'machine',
  'node_id',
  'chosen',
  'holder',
  'gate_id',
  'worker_id',
  'leader_id',
  'manager_id',
  'lease_holder',
];

function firstText(fields: Fields, names: readonly string[]): string | undefined {
  return names.map((name) => fields[name]).find((value) => typeof value === 'string');
}

function numberIn(value: unknown): number | undefined {
  return typeof value === 'number' ? value : undefined;
}

/** Returns everything that the words of a fact may refer to. */
async function fieldsOf(occurrence: Occurrence, lookups: Lookups): Promise<Fields> {
  const { entry, fact } = occurrence;
  const fields: Fields = {
    ...entry.data,
    ...DETAILS.get(fact.type)?.(occurrence),
    command: entry.type,
    actor: entry.actor,
    ...fact,
  };
  const known = { ...fields, ...(await attemptOf(occurrence, fields, lookups)) };
  return { ...known, asker: firstText(known, ['owner', ...MACHINE_FIELDS]) };
}

async function attemptOf(
  occurrence: Occurrence,
  { token }: Fields,
  lookups: Lookups,
): Promise<Fields> {
  const { work_id } = occurrence.fact;
  if (typeof work_id !== 'string' || typeof token !== 'number') return {};
  return { ...(await lookups.attemptOf(work_id, token, occurrence)) };
}

function eventOf({ entry, fact }: Occurrence, fields: Fields): StoryEvent {
  const { index, at, actor = null } = entry;
  return { index, at, actor, kind: fact.type, text: describeFact(fact, fields) };
}

export async function describeEvent(occurrence: Occurrence, lookups: Lookups): Promise<StoryEvent> {
  return eventOf(occurrence, await fieldsOf(occurrence, lookups));
}

/** The facts whose command has a token and an item of its own: those of the completed dependency. */
const OF_ANOTHER_ITEM: ReadonlySet<string> = new Set(['work_activated', 'work_retried']);

export async function describeStep(occurrence: Occurrence, lookups: Lookups): Promise<StoryStep> {
  const { entry, fact } = occurrence;
  const fields = await fieldsOf(occurrence, lookups);
  const event = eventOf(occurrence, fields);
  const found = await findCause(occurrence, lookups);
  const cause = found && (await describeEvent(found, lookups));
  const own = OF_ANOTHER_ITEM.has(fact.type) ? fact : fields;
  return {
    ...event,
    ...(cause && { text: `${event.text}: ${cause.text} (entry ${cause.index})`, cause }),
    command: entry.type,
    work_id: firstText(fact, ['work_id']),
    machine: firstText(own, MACHINE_FIELDS),
    owner: firstText(own, ['owner']),
    attempt: numberIn(own['attempt']),
    token: numberIn(own['token']),
    status: firstText(fact, ['status', 'state']),
    code: firstText(fact, ['code']),
    count: 1,
    last_index: entry.index,
    last_at: entry.at,
  };
}
