/**
 * Finds the subjects of an entry: everything that its command, facts, results or refusal name.
 *
 * Subjects are declared by field name, at any depth, so a new command or fact with the usual names needs no
 * declaration. `test/projections/subjects.test.ts` fails on a text field that is neither a subject nor known to be none.
 * Search filters are built from these declarations. A change that finds more subjects in existing entries must
 * raise `SUBJECTS_VERSION`.
 */
import type { Subject, SubjectKind } from '../base/subject.ts';
import type { Command } from '../log/format/command.ts';
import type { Outcome } from './state-machine/outcome.ts';

export const SUBJECTS_VERSION = 1;

type Fields = ReadonlyMap<string, SubjectKind>;
type Declaration = Partial<Record<SubjectKind, string>>;

/** The fields that mean the same in every command and fact. Each holds an id or a list of ids. */
const EVERYWHERE: Declaration = {
  work: 'work_id work_ids depends_on waiting_on dependency',
  queue: 'queue queues',
  machine:
    'node_id node_ids from_node_id confirming_node_id target_node excluded_nodes chosen passes_by taker holder ' +
    'voters worker_id gate_id leader_id claimer_id manager_id lease_holder',
  job: 'job_id',
  datacenter: 'dc_id target_dcs datacenter',
  workflow: 'workflow_id pending_workflows',
  group: 'group',
};

/** The fields whose meaning depends on the type of the command or fact. The first matching pattern applies. */
const BY_TYPE: readonly (readonly [types: RegExp, fields: Declaration])[] = [
  [/(^|_)lock(_|$)/, { lock: 'name', owner: 'owner holder' }],
  [
    /assignment|^(assign|place|start|reassign)_job$|^job_(assigned|placed|started|reassigned)$/,
    { assignment: 'job_id' },
  ],
  [/^configuration$/, { machine: 'id' }],
  [/group|sealed_log/, { group: 'id' }],
  [/webhook/, { webhook: 'id' }],
  [/training/, { training: 'config' }],
  [/gpu_power/, { gpu: 'model' }],
  [/divergence/, { machine: 'other' }],
];

/** Objects that hold no subjects. Most are the JSON of users, whose keys mean nothing here. */
export const OPAQUE_FIELDS: ReadonlySet<string> = new Set([
  'config',
  'result',
  'submission',
  'workflow',
  'progress',
  'context_updates',
  'parameters',
  'roots',
  'values',
  'requires',
  // The `id` of a member would be taken for the `id` of its group.
  'members',
]);

function toFields(...declarations: readonly Declaration[]): Fields {
  const pairs = declarations.flatMap((declaration) => Object.entries(declaration));
  return new Map(
    pairs.flatMap(([kind, names]) => names.split(' ').map((name) => [name, kind as SubjectKind])),
  );
}

const COMMON_FIELDS = toFields(EVERYWHERE);
const TYPED_FIELDS = BY_TYPE.map(([types, own]) => ({ types, fields: toFields(EVERYWHERE, own) }));
const CACHED_TYPES_MAX = 1024;
const fieldsByType = new Map<string, Fields>();

/** Returns the kind of subject that each field of a command or fact names. */
export function subjectFields(type: string): Fields {
  return fieldsByType.get(type) ?? matchType(type);
}

function matchType(type: string): Fields {
  const match = TYPED_FIELDS.find(({ types }) => types.test(type));
  const fields = match === undefined ? COMMON_FIELDS : match.fields;
  if (fieldsByType.size < CACHED_TYPES_MAX) fieldsByType.set(type, fields);
  return fields;
}

export type SubjectVisitor = (kind: SubjectKind, id: string) => void;
type TypedData = Pick<Command, 'type' | 'data'>;

/** Returns each subject of an entry once: first those of the command, then those of the outcome, if it is known. */
export function subjectsOf(entry: TypedData, outcome: Outcome | undefined): Subject[] {
  const subjects = new Set<Subject>();
  visitSubjects(entry, outcome, (kind, id) => subjects.add(`${kind}:${id}`));
  return [...subjects];
}

/** Returns each subject of one fact once. */
export function subjectsOfFact(fact: { readonly type: string }): Subject[] {
  return subjectsOf({ type: fact.type, data: fact }, undefined);
}

/** The commands that select their targets by a filter, and the fact that names each target. */
const SELECTING: ReadonlyMap<string, string> = new Map([
  ['claim_work', 'work_claimed'],
  ['purge_work', 'work_purged'],
]);

/**
 * Returns the subjects that an entry acts on: the items that a filter selected, or else the one that the command names
 * first, or else the first of each element of a batch, or else the first of each fact.
 */
export function targetsOf(entry: TypedData, outcome: Outcome): Subject[] {
  const facts = outcome.kind === 'applied' ? outcome.facts : [];
  const selecting = SELECTING.get(entry.type);
  const selected = [
    ...facts.filter(({ type }) => type === selecting).flatMap(subjectsOfFact),
    ...(selecting === undefined ? [] : subjectsOf(entry, undefined)),
  ];
  const choices = [
    selected.filter((subject) => subject.startsWith('work:')),
    namedTargets(entry),
    facts.flatMap((fact) => subjectsOfFact(fact).slice(0, 1)),
  ];
  return [...new Set(choices.find(({ length }) => length > 0))];
}

function namedTargets({ type, data }: TypedData): Subject[] {
  const firstIn = (part: TypedData['data']): Subject[] =>
    subjectsOf({ type, data: part }, undefined).slice(0, 1);
  const fields = Object.entries(data);
  const own = firstIn(Object.fromEntries(fields.filter(([, value]) => typeof value === 'string')));
  if (own.length > 0) return own;
  return fields.flatMap(([name, value]) =>
    Array.isArray(value) ? value.flatMap((item: unknown) => firstIn({ [name]: item })) : [],
  );
}

/** Like `subjectsOf`, but builds no strings, and may visit a subject several times. */
export function visitSubjects(
  { type, data }: TypedData,
  outcome: Outcome | undefined,
  visit: SubjectVisitor,
): void {
  const fields = subjectFields(type);
  visitObject(data, fields, visit);
  if (outcome !== undefined) visitOutcome(outcome, fields, visit);
}

function visitOutcome(outcome: Outcome, fields: Fields, visit: SubjectVisitor): void {
  if (outcome.kind === 'refused') visitObject(outcome.about, fields, visit);
  if (outcome.kind !== 'applied') return;
  for (const fact of outcome.facts) visitObject(fact, subjectFields(fact.type), visit);
  visitField('results', outcome.results, fields, visit);
}

function visitObject(
  object: object | null | undefined,
  fields: Fields,
  visit: SubjectVisitor,
): void {
  for (const name in object)
    visitField(name, (object as Record<string, unknown>)[name], fields, visit);
}

function visitField(name: string, value: unknown, fields: Fields, visit: SubjectVisitor): void {
  if (typeof value === 'string') visitText(fields.get(name), value, visit);
  else if (typeof value === 'object' && !OPAQUE_FIELDS.has(name))
    visitNested(name, value, fields, visit);
}

function visitText(kind: SubjectKind | undefined, id: string, visit: SubjectVisitor): void {
  if (kind !== undefined && id !== '') visit(kind, id);
}

function visitNested(
  name: string,
  value: object | null,
  fields: Fields,
  visit: SubjectVisitor,
): void {
  if (!Array.isArray(value)) return visitObject(value, fields, visit);
  for (const item of value) visitField(name, item, fields, visit);
}
