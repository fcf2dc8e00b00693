/**
 * Generates example request bodies from their schemas, with the required fields and selected optional ones. A test
 * checks each example against the schema that validates the request.
 */
import { choicesOf, type JsonSchema, valuesOf } from './json-schemas.ts';

/** Example values by field name. An optional field appears in an example only if it is listed here. */
const VALUES: Readonly<Record<string, unknown>> = {
  work_id: 'train-17',
  work_type: 'training',
  priority: 70,
  config: { epochs: 3 },
  node_id: 'gpu-7',
  token: 42,
  result: { loss: '0.12' },
  error: 'out of memory',
  reason: 'no longer needed',
  job_id: 'job-3',
  job_type: 'selfplay',
  name: 'nightly',
  owner: 'deploy-1',
  ttl_seconds: 60,
  lease_seconds: 60,
  soft: 500,
  hard: 1000,
  recovery: 200,
  statuses: ['completed'],
  gpu_power: 1000,
  capacity_free: 500,
  load: 100,
  to: 'node-2',
  voters: ['node-1', 'node-2', 'node-3'],
};

/** Complete example bodies by operation id, for operations whose generated example would be misleading. */
const BODIES: Readonly<Record<string, unknown>> = {
  claimWork: {
    node_id: 'gpu-7',
    filter: { gpu: { model: 'H100', count: 8 }, max: 2 },
    lease_seconds: 60,
    wait_seconds: 20,
  },
  addWork: { ...pick('work_id', 'work_type', 'priority', 'config'), requires: { min_gpus: 1 } },
  assignJob: pick('job_id', 'job_type', 'node_id'),
  reportNode: { machine: 'gpu-7 at 10.0.0.7', load: { cpu_percent: 80, memory_percent: 40 } },
  reportTraining: { games: 250 },
  configureTraining: { requires: { min_gpus: 1 }, parameters: { epochs: 5 } },
  putWebhook: {
    url: 'http://127.0.0.1:9000/events',
    events: ['node_offline', 'work_dead'],
    secret: 'whsec_ and 32 random bytes in base64',
  },
  postSession: { token: 'the token of a person or program' },
  postCommands: { type: 'acquire_lock', data: pick('name', 'owner') },
  postCommandsBatch: { commands: [{ type: 'acquire_lock', data: pick('name', 'owner') }] },
};

function pick(...names: readonly string[]): object {
  return Object.fromEntries(names.map((name) => [name, VALUES[name]]));
}

/** Returns an example request body for the operation. */
export function exampleBody(operationId: string, schema: JsonSchema): unknown {
  return BODIES[operationId] ?? exampleOf(schema);
}

/**
 * Converts a sample request into an example body. Drops the path parameters, and replaces each placeholder for an
 * earlier response with an example value.
 */
export function exampleOfSample(path: string, sample: Readonly<Record<string, unknown>>): unknown {
  const fields = Object.entries(sample).filter(([name]) => !path.includes(`{${name}}`));
  return Object.fromEntries(
    fields.map(([name, value]) => [name, String(value).startsWith('{') ? VALUES[name] : value]),
  );
}

type Make = (schema: JsonSchema) => unknown;

const BY_TYPE: Readonly<Record<string, Make>> = {
  object: ({ properties = {}, required = [] }) =>
    Object.fromEntries(
      Object.entries(properties)
        .filter(([name]) => required.includes(name) || name in VALUES)
        .map(([name, schema]) => [name, VALUES[name] ?? exampleOf(schema)]),
    ),
  array: ({ items }) => [exampleOf(items as JsonSchema)],
  string: () => 'text',
  integer: ({ minimum }) => minimum ?? 1,
  number: ({ minimum }) => minimum ?? 1,
  boolean: () => true,
};

function exampleOf(schema: JsonSchema): unknown {
  const [first] = choicesOf(schema);
  return first === undefined ? exampleOfOne(schema) : exampleOf(first);
}

function exampleOfOne(schema: JsonSchema): unknown {
  const [value = null] = valuesOf(schema);
  const make = BY_TYPE[schema['type'] as string];
  return value === null && make !== undefined ? make(schema) : value;
}
