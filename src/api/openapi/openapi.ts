/**
 * Generates the OpenAPI 3.1 document of the API from the endpoint tables and from the schemas that validate requests
 * and responses.
 */
import type { z } from 'zod';
import type { Role } from '../../projections/state-machine/projection.ts';
import { Problem, Written } from '../responses/parts.ts';
import { PROBLEM_TYPE, PROBLEMS, type ProblemCode } from '../wire/problem.ts';
import type { Endpoint } from '../endpoint/endpoint.ts';
import { exampleBody, exampleOfSample } from './examples.ts';
import { addFactSchemas } from './fact-schemas.ts';
import { type JsonSchema, JsonSchemas } from './json-schemas.ts';
import { AREAS, areaOf, operationIdOf } from './operations.ts';
import { describeWebsocket, type WebsocketDescription } from './stream-schemas.ts';
import { BatchWritten, Commands } from '../responses/log.ts';
import { WRITE_HEADERS } from '../endpoint/fields.ts';

/** Roles in ascending order. Each role includes the permissions of the roles before it. */
const ROLES: readonly Role[] = ['reader', 'worker', 'operator', 'admin'];

/** Problem codes that any request can return. */
const COMMON_PROBLEMS: readonly ProblemCode[] = [
  'validation-failed',
  'forbidden',
  'internal',
  'shutting-down',
];

/** Additional problem codes of requests that require a role. */
const AUTH_PROBLEMS: readonly ProblemCode[] = ['unauthenticated', 'rate-limited'];

const SECURITY_SCHEMES = {
  bearer: {
    type: 'http',
    scheme: 'bearer',
    description: 'A token of this service, where tokens are configured.',
  },
  cookie: {
    type: 'apiKey',
    in: 'cookie',
    name: 'quorate_session',
    description: 'The session of a browser, which it gets in exchange for a token.',
  },
} as const;
const SECURITY = Object.keys(SECURITY_SCHEMES).map((name) => ({ [name]: [] }));

const UPGRADED =
  'The connection is now a websocket. The node sends `NodeFrame`, and the client `ClientMessage`.';

type ParameterLocation = 'path' | 'query' | 'header';

export interface Parameter {
  readonly name: string;
  readonly in: ParameterLocation;
  readonly required: boolean;
  readonly description?: string;
  readonly schema: JsonSchema;
}

export interface Operation {
  readonly operationId: string;
  readonly tags: readonly string[];
  readonly summary: string;
  readonly description: string;
  readonly parameters: readonly Parameter[];
  readonly requestBody?: RequestBody;
  readonly responses: Responses;
  readonly 'x-quorate-role'?: Role;
  readonly 'x-quorate-websocket'?: WebsocketDescription;
}

interface Content {
  readonly content: Readonly<
    Record<string, { readonly schema: JsonSchema; readonly example?: unknown }>
  >;
}

interface RequestBody extends Content {
  readonly required: boolean;
}

/** Responses by HTTP status. */
type Responses = Readonly<Record<string, { readonly description: string } & Partial<Content>>>;

export interface OpenApiDocument {
  readonly openapi: string;
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, JsonSchema>> };
}

/** Builds OpenAPI operations from endpoints, and collects the named schemas that they use. */
class OperationBuilder {
  readonly schemas = new JsonSchemas();

  operation(endpoint: Endpoint): Operation {
    const { summary, role, params, query, headers, body } = endpoint;
    const responses = this.#responses(endpoint);
    return {
      operationId: operationIdOf(endpoint),
      tags: [areaOf(endpoint)],
      summary,
      description: describeRole(role),
      ...(role === null ? { security: [] } : { 'x-quorate-role': role }),
      parameters: [
        ...this.#parameters('path', params),
        ...this.#parameters('query', query),
        ...this.#parameters('header', headers),
      ],
      ...(body === undefined ? {} : { requestBody: this.#body(endpoint, body) }),
      responses,
      ...('101' in responses ? { 'x-quorate-websocket': describeWebsocket(this.schemas) } : {}),
    };
  }

  #parameters(place: ParameterLocation, schema: z.ZodObject | undefined): readonly Parameter[] {
    if (schema === undefined) return [];
    const { properties = {}, required = [] } = this.schemas.of(schema);
    return Object.entries(properties).map(([name, property]) => {
      const { description, ...rest } = property;
      return {
        name,
        in: place,
        required: place === 'path' || required.includes(name),
        ...(description === undefined ? {} : { description }),
        schema: rest,
      };
    });
  }

  #body(endpoint: Endpoint, body: z.ZodType): RequestBody {
    const schema = this.schemas.of(body);
    const example = exampleOf(endpoint, schema);
    // Otherwise, a missing body is read as an empty object.
    const required = endpoint.needsBody ?? !body.safeParse({}).success;
    return { required, content: { 'application/json': { schema, example } } };
  }

  #json(schema: z.ZodType | undefined): Content['content'] {
    return schema === undefined ? {} : { 'application/json': { schema: this.schemas.of(schema) } };
  }

  #success(endpoint: Endpoint): Responses {
    const types = { ...this.#json(responseOf(endpoint)), ...opaqueTypes(endpoint) };
    // Only a websocket has no media type.
    return Object.keys(types).length === 0
      ? { 101: { description: UPGRADED } }
      : { 200: { description: 'Success.', content: types } };
  }

  /** Returns the responses by HTTP status. Problem codes with the same status share one response. */
  #responses(endpoint: Endpoint): Responses {
    const responses: Record<string, Responses[string]> = { ...this.#success(endpoint) };
    for (const [status, codes] of byStatus(problemsOf(endpoint)))
      responses[status] = this.#problem(codes);
    return responses;
  }

  #problem(codes: readonly ProblemCode[]): Responses[string] {
    return {
      description: codes.map((code) => `\`${code}\`: ${PROBLEMS[code].title}.`).join(' '),
      content: { [PROBLEM_TYPE]: { schema: this.schemas.of(Problem) } },
    };
  }
}

function opaqueTypes({ produces = [] }: Endpoint): Content['content'] {
  return Object.fromEntries(produces.map((type) => [type, { schema: opaqueSchema(type) }]));
}

/** Returns the schema of a response that has no declared structure. */
function opaqueSchema(type: string): JsonSchema {
  if (type === 'application/json') return { type: 'object' };
  return type.startsWith('text/') ? { type: 'string' } : { type: 'string', format: 'binary' };
}

/** Returns an example request body. Compatibility routes supply their own sample request. */
function exampleOf(endpoint: Endpoint, schema: JsonSchema): unknown {
  return 'sample' in endpoint
    ? exampleOfSample(endpoint.path, endpoint.sample as Readonly<Record<string, unknown>>)
    : exampleBody(operationIdOf(endpoint), schema);
}

function problemsOf({ role, problems = [] }: Endpoint): readonly ProblemCode[] {
  return [...COMMON_PROBLEMS, ...(role === null ? [] : AUTH_PROBLEMS), ...problems];
}

function byStatus(codes: readonly ProblemCode[]): ReadonlyMap<number, readonly ProblemCode[]> {
  const statuses = new Map<number, ProblemCode[]>();
  for (const code of new Set(codes)) {
    const { status } = PROBLEMS[code];
    statuses.set(status, [...(statuses.get(status) ?? []), code]);
  }
  return statuses;
}

function describeRole(role: Role | null): string {
  if (role === null) return 'Needs no token.';
  const higher = ROLES.slice(ROLES.indexOf(role) + 1);
  return higher.length === 0
    ? `Needs the role \`${role}\`.`
    : `Needs the role \`${role}\` or a higher one (${higher.join(', ')}).`;
}

/** Builds the complete OpenAPI document. */
export function buildOpenApi(endpoints: readonly Endpoint[], version: string): OpenApiDocument {
  const describing = new OperationBuilder();
  const paths: Record<string, Record<string, Operation>> = {};
  for (const endpoint of endpoints) {
    const methods = (paths[endpoint.path] ??= {});
    methods[endpoint.method.toLowerCase()] = describing.operation(endpoint);
  }
  addFactSchemas(describing.schemas);
  return {
    openapi: '3.1.0',
    info: {
      title: 'Quorate',
      version,
      summary: 'Coordination for fleets of machines on one replicated log.',
      license: { name: 'MIT', identifier: 'MIT' },
    },
    servers: [{ url: '/', description: 'The node that serves this document.' }],
    tags: AREAS.map(({ name, description }) => ({ name, description })),
    security: SECURITY,
    paths,
    components: { schemas: describing.schemas.components, securitySchemes: SECURITY_SCHEMES },
  } as OpenApiDocument;
}

/** Response schemas of endpoints that declare none in their endpoint table. */
const RESPONSE_SCHEMAS: Readonly<Record<string, z.ZodType>> = {
  'GET /v1/commands': Commands,
  'POST /v1/commands/batch': BatchWritten,
};

/** Returns the schema of the endpoint's response, or undefined if the response is not JSON. */
export function responseOf(endpoint: Endpoint): z.ZodType | undefined {
  const { method, path, response } = endpoint;
  return response ?? RESPONSE_SCHEMAS[`${method} ${path}`] ?? writeResponseOf(endpoint);
}

/** Returns the response schema of an endpoint that proposes a single command. The response is the command's outcome. */
function writeResponseOf({ headers }: Endpoint): z.ZodType | undefined {
  return headers === WRITE_HEADERS ? Written : undefined;
}
