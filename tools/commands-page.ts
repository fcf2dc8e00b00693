/** `docs/commands.md`: every command with its fields, made of the schemas that validate them. */
import { type JsonSchema, JsonSchemas } from '../src/api/openapi/json-schemas.ts';
import { COMMON_GROUP_PROJECTIONS } from '../src/projections/groups/group-projections.ts';
import type { CommandRule, Projection } from '../src/projections/state-machine/projection.ts';
import { MAIN_PROJECTIONS } from '../src/projections/registry.ts';
import { fieldTable, titleOf } from './field-table.ts';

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

function partOf(type: string, rule: CommandRule): string {
  const lines = [`### \`${type}\``, '', `${rule.summary} ${proposerOf(rule)}`, ''];
  return [...lines, ...fieldTable(schemas.of(rule.schema), valueOf)].join('\n');
}

const PROPOSERS = { client: 'Role', duty: 'Duty', engine: 'Engine' } as const;

function proposerOf({ origin, role, since }: CommandRule): string {
  const proposer = origin === 'client' ? `${PROPOSERS.client}: ${role}` : PROPOSERS[origin];
  return since > 1 ? `*${proposer}. Rules version ${since}.*` : `*${proposer}.*`;
}

function valueOf(kind: string, isRequired: boolean, schema: JsonSchema): string {
  if (isRequired) return `${kind}, required`;
  const initial = JSON.stringify(schema['default']);
  return initial === undefined ? kind : `${kind}; \`${initial}\``;
}
