/** `docs/commands.md`: every command with its fields, made of the schemas that validate them. */
import {
  choicesOf,
  type JsonSchema,
  JsonSchemas,
  valuesOf,
} from '../src/api/openapi/json-schemas.ts';
import { COMMON_GROUP_PROJECTIONS } from '../src/projections/groups/group-projections.ts';
import type { CommandRule, Projection } from '../src/projections/state-machine/projection.ts';
import { MAIN_PROJECTIONS } from '../src/projections/registry.ts';

const INTRODUCTION = `# Commands

Every change is a command: an entry of the log. \`POST /v1/commands\` takes any of those that clients may propose, and
\`quorate.propose(type, data)\` of the [client](client.md) sends it:

\`\`\`json
{ "type": "acquire_lock", "data": { "name": "nightly", "owner": "deploy-1" } }
\`\`\`

Each command names the least role that may propose it. The leader proposes *duties* by itself when time has passed, and the
*engine* proposes what concerns agreement; clients cannot. Commands and fields that name a rules version need
[the end of the upgrade](upgrading.md). \`GET /v1/commands\` answers the same as JSON Schema.

This page is made of the schemas: \`npx tsx tools/make-commands-page.ts\` writes it anew.
`;

const schemas = new JsonSchemas();

export function commandsPage(): string {
  // Where both have a projection, that of the other groups has all its commands.
  const byName = new Map(
    [...MAIN_PROJECTIONS, ...COMMON_GROUP_PROJECTIONS].map((it) => [it.name, it]),
  );
  const projections = [...byName.values()];
  return [INTRODUCTION, ...projections.map(sectionOf)].join('\n');
}

function sectionOf({ name, summary, commands }: Projection): string {
  const parts = Object.entries(commands).map(([type, rule]) => partOf(type, rule));
  return [`## ${titleOf(name)}\n`, `${summary}\n`, ...parts].join('\n');
}

/** \`work_queue\` → Work queue. */
function titleOf(name: string): string {
  const words = name.replaceAll(/[-_]/g, ' ');
  return words.charAt(0).toUpperCase() + words.slice(1);
}

function partOf(type: string, rule: CommandRule): string {
  const rows = rowsIn(schemas.of(rule.schema));
  const table = ['| field | value | meaning |', '|---|---|---|', ...rows, ''];
  const lines = [`### \`${type}\``, '', `${rule.summary} ${proposerOf(rule)}`, ''];
  return [...lines, ...(rows.length === 0 ? [] : table)].join('\n');
}

const PROPOSERS = { client: 'Role', duty: 'Duty', engine: 'Engine' } as const;

function proposerOf({ origin, role, since }: CommandRule): string {
  const proposer = origin === 'client' ? `${PROPOSERS.client}: ${role}` : PROPOSERS[origin];
  return since > 1 ? `*${proposer}. Rules version ${since}.*` : `*${proposer}.*`;
}

/** A row for each field, and for each field inside it. */
function rowsIn({ properties = {}, required = [] }: JsonSchema, path = ''): readonly string[] {
  return Object.entries(properties).flatMap(([name, schema]) => {
    const field = `${path}${name}`;
    const { description = '' } = schema;
    const cells = [`\`${field}\``, valueOf(schema, required.includes(name)), description];
    return [`| ${cells.map(cellOf).join(' | ')} |`, ...rowsWithin(schema, field)];
  });
}

function cellOf(text: string): string {
  return text.replaceAll('|', '\\|').replaceAll('\n', ' ');
}

function rowsWithin(schema: JsonSchema, field: string): readonly string[] {
  const items = schema['items'] as JsonSchema | undefined;
  const within = items === undefined ? [] : rowsIn(items, `${field}[].`);
  const choices = choicesOf(schema).flatMap((choice) => rowsWithin(choice, field));
  return [...rowsIn(schema, `${field}.`), ...within, ...choices];
}

function valueOf(schema: JsonSchema, isRequired: boolean): string {
  const kind = kindOf(schema);
  if (isRequired) return `${kind}, required`;
  const initial = JSON.stringify(schema['default']);
  return initial === undefined ? kind : `${kind}; \`${initial}\``;
}

const KINDS: Readonly<Record<string, string>> = {
  string: 'text',
  integer: 'whole number',
  number: 'number',
  boolean: '`true` or `false`',
  null: '`null`',
  array: 'list',
  object: 'object',
};

function kindOf(schema: JsonSchema): string {
  const choices = choicesOf(schema);
  if (choices.length > 0) return choices.map(kindOf).join(' or ');
  const values = valuesOf(schema);
  if (values.length > 0) return values.map((value) => `\`${String(value)}\``).join(', ');
  return (KINDS[String(schema['type'])] ?? 'any JSON') + boundsOf(schema);
}

/** `0 to 100`; numbers that only have to be exact are not bounded. */
function boundsOf(schema: JsonSchema): string {
  const { minimum = 0, maximum } = schema as {
    readonly minimum?: number;
    readonly maximum?: number;
  };
  if (maximum !== undefined) return ` from ${minimum} to ${maximum}`;
  return minimum === 0 ? '' : ` from ${minimum}`;
}
