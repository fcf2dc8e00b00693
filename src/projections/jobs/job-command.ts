/** Shared schemas and checks for job commands. Each command names a job and is checked against its state first. */
import { z } from 'zod';
import type { Traffic } from '../../log/format/traffic.ts';
import { TOKEN } from '../state-machine/fields.ts';
import type { Refusal } from '../state-machine/outcome.ts';
import {
  command,
  type CommandRule,
  type Decision,
  type ReadonlyTables,
  type Role,
  type RuleContext,
  type WhenFull,
} from '../state-machine/projection.ts';
import { JSON_OBJECT } from '../work-queue/items/work-item.ts';
import { CLAIM_COLUMN, gateLeader } from './claim-table.ts';
import { checkToken } from './claims.ts';
import {
  checkLegal,
  type JobCommand,
  type JobStatus,
  LEGAL_JOB_COMMANDS,
  type State,
} from './job-states.ts';
import { JOB_ID, JOBS } from './job-table.ts';

/** The rules version since which the commands of a gate accept the token of the job's leader. */
export const GATE_TOKENS_SINCE = 3;

export const JOB = z.object({ job_id: JOB_ID });
export const HOLDER_ADDRESS = CLAIM_COLUMN.address.default(null);
export const SEEN_TOKEN = TOKEN.describe(
  'The token of the claim to take over. If the claim has another token now, the command is refused.',
);

/** The maximum length of caller-supplied JSON, in characters. Bounded because rows are kept in memory. */
const JSON_LENGTH_MAX = 64 * 1024;
export function isBounded(value: object): boolean {
  return JSON.stringify(value).length <= JSON_LENGTH_MAX;
}

export const BOUNDED_JSON = JSON_OBJECT.refine(
  isBounded,
  `it is too large; send at most ${JSON_LENGTH_MAX} characters of JSON`,
);

export const SUBMISSION = BOUNDED_JSON.describe(
  'The parameters of the job for its managers: any JSON object of up to 65 536 characters.',
);

type Named = z.output<typeof JOB>;

interface Spec<Schema extends z.ZodType<Named>> {
  readonly summary: string;
  readonly traffic: Traffic;
  readonly role?: Role;
  readonly whenFull?: WhenFull;
  readonly fenced?: boolean;
  readonly schema: Schema;
  readonly decide: (ctx: RuleContext, data: z.output<Schema>) => Decision;
}

/** Defines a command that runs only if the job's state allows it. */
export function jobCommand<Schema extends z.ZodType<Named>>(
  name: JobCommand,
  { decide, ...spec }: Spec<Schema>,
): CommandRule {
  return command({
    ...spec,
    since: 2,
    whenFull: spec.whenFull ?? (spec.traffic === 'control' ? 'use-reserve' : 'refuse'),
    changed: (tables, { job_id }) => tables.of(JOBS).get(job_id)?.changed_index ?? 0,
    decide: (ctx, data) => checkState(ctx.tables, data.job_id, name) ?? decide(ctx, data),
  });
}

const GATE_TOKEN = TOKEN.nullable()
  .optional()
  .describe(
    'The token of the gate that leads the job. The command is refused if that gate was replaced. Needs rules version 3.',
  );

/** Rejects a field under earlier rules versions, because older nodes would apply the command without it. */
export const NEEDS_VERSION_3 = z
  .never({
    error: 'needs rules version 3; finish the upgrade of all nodes: `quorate upgrade finish`',
  })
  .optional();

/** Returns a schema with an optional `token`, and the schema for rules version 2, which rejects the token. */
export function withToken<Shape extends z.ZodRawShape>(
  schema: z.ZodObject<Shape>,
  token: typeof GATE_TOKEN,
) {
  const former = [{ until: GATE_TOKENS_SINCE, schema: schema.extend({ token: NEEDS_VERSION_3 }) }];
  return { schema: schema.extend({ token }), former };
}

/** Defines a command for the gate that leads a job. If a `token` is given, it must be the current leader's. */
export function gateCommand<Schema extends z.ZodObject & z.ZodType<Named>>(
  name: JobCommand,
  spec: Spec<Schema>,
): CommandRule {
  const rule = jobCommand(name, {
    ...spec,
    decide: (ctx, data) => checkGateToken(ctx, data) ?? spec.decide(ctx, data),
  });
  return { ...rule, ...withToken(spec.schema, GATE_TOKEN) };
}

function checkGateToken(
  ctx: RuleContext,
  { job_id, token }: Named & { readonly token?: number | null },
): Refusal | undefined {
  return typeof token === 'number' ? checkToken(ctx, gateLeader(job_id), token) : undefined;
}

function checkState(tables: ReadonlyTables, job_id: string, name: JobCommand): Refusal | undefined {
  const row = tables.of(JOBS).get(job_id);
  return checkJobState(row ?? { job_id, status: 'absent' }, name);
}

interface JobAndStatus {
  readonly job_id: string;
  readonly status: State<JobStatus>;
}

export function checkJobState(
  { job_id, status }: JobAndStatus,
  name: JobCommand,
): Refusal | undefined {
  return checkLegal(LEGAL_JOB_COMMANDS, status, { command: name, what: `job ${job_id}` });
}
