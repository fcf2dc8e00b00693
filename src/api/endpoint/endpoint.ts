/**
 * Defines an endpoint, which describes one method and path as data. Routing, validation, OpenAPI and the documentation
 * page all read the same endpoint tables.
 */
import type { z } from 'zod';
import type { Group } from '../../protocols/group/group.ts';
import type { Access } from '../access/access.ts';
import type { Audience, Caller } from '../access/roles.ts';
import type { AppliedIndexWaiter } from '../state/applied-index.ts';
import type { Metrics } from '../metrics/metrics.ts';
import type { LiveWork } from '../state/live-work.ts';
import type { ParkedClaims } from '../state/parked-claims.ts';
import type { ParkedLocks } from '../state/parked-locks.ts';
import type { ServedNode } from '../state/served-node.ts';
import type { JsonRead } from '../../base/json.ts';
import type { Problem, ProblemCode } from '../wire/problem.ts';

/** The maximum body size on every route. A larger body gets 413 `too-large`. */
export const BODY_BYTES_MAX = 1024 * 1024;

export type Method = 'GET' | 'PUT' | 'POST' | 'DELETE';

/** A request body, as parsed JSON and as raw bytes for the idempotency fingerprint. */
export interface Body {
  readonly bytes: Buffer;
  readonly json: JsonRead;
}

/** A request, independent of its transport. */
export interface EndpointRequest {
  readonly method: string;
  readonly path: string;
  readonly params: unknown;
  readonly query: unknown;
  readonly headers: Readonly<Record<string, unknown>>;
  /** The body, or undefined if the request has none. */
  readonly body: Body | undefined;
  /** Returns a signal that aborts if the caller disconnects before the response is sent. */
  readonly gone: () => AbortSignal;
  /** The caller. May be absent in internal calls and websocket reads, which use the caller in `RequestContext`. */
  readonly caller?: Caller | undefined;
  /** The client's IP address. Absent in internal calls and websocket requests. */
  readonly address?: string;
}

export type Reply =
  | {
      readonly kind: 'content';
      readonly status: number;
      readonly headers: Readonly<Record<string, string>>;
      readonly body: string | Buffer;
    }
  | {
      readonly kind: 'refusal';
      readonly problem: Problem;
      readonly headers: Readonly<Record<string, string>>;
    };

/** The dependencies of an endpoint handler, and the caller. */
export interface RequestContext {
  readonly node: ServedNode;
  readonly applied: (group: Group) => AppliedIndexWaiter;
  readonly claims: ParkedClaims;
  readonly live: LiveWork;
  readonly locks: ParkedLocks;
  readonly metrics: Metrics;
  readonly access: Access;
  /** The caller that access control admitted. */
  readonly caller: Caller;
}

/** The part of the context that all requests share. */
export type ServerContext = Omit<RequestContext, 'caller'>;

export interface MachineRequest {
  /** The machine of the token. */
  readonly node: string;
  readonly serving: RequestContext;
  readonly incoming: EndpointRequest;
}

/** The limits that an endpoint applies to the token of a machine. */
export interface MachineLimits {
  /** Returns a problem if the request must not reach the endpoint. */
  readonly check?: (asked: MachineRequest) => Problem | undefined;
  /** Returns the query that the endpoint receives. */
  readonly query?: (asked: MachineRequest) => unknown;
  /** Returns the reply that the machine receives. For a read, it runs on the state that the reply was built from. */
  readonly reply?: (reply: Reply, asked: MachineRequest) => Reply;
  /** The filter of a list that a machine's watch sets to the machine's name. Without it, a machine cannot watch the list. */
  readonly watchedBy?: string;
}

export interface Endpoint extends Audience {
  readonly method: Method;
  /** The path in OpenAPI syntax, such as `/v1/work/{work_id}`. */
  readonly path: string;
  readonly summary: string;
  /** Opens the endpoint to the tokens of machines. It is closed to them by default. */
  readonly machines?: MachineLimits | undefined;
  readonly params?: z.ZodObject | undefined;
  readonly query?: z.ZodObject | undefined;
  readonly headers?: z.ZodObject | undefined;
  readonly body?: z.ZodType | undefined;
  /** True if the body must be sent although none of its fields is required. */
  readonly needsBody?: boolean;
  /** The schema of a 200 response. Absent if the response is not JSON. */
  readonly response?: z.ZodType;
  /** The media types of a 200 response other than JSON. */
  readonly produces?: readonly string[];
  /** The OpenAPI operation id. By default it is derived from the method and path. */
  readonly operation?: string;
  /** The problem codes that the endpoint can return in addition to those common to all requests. */
  readonly problems?: readonly ProblemCode[];
  readonly reply: (serving: RequestContext, incoming: EndpointRequest) => Promise<Reply> | Reply;
}

export const JSON_TYPE = 'application/json; charset=utf-8';

export function ok(body: unknown, headers: Readonly<Record<string, string>> = {}): Reply {
  return content(JSON.stringify(body), { 'content-type': JSON_TYPE, ...headers });
}

/** Returns a 200 reply with any media type. `headers` must include the content type. */
export function content(body: string | Buffer, headers: Readonly<Record<string, string>>): Reply {
  return { kind: 'content', status: 200, headers, body };
}

export function refusal(found: Problem, headers: Readonly<Record<string, string>> = {}): Reply {
  return { kind: 'refusal', problem: found, headers };
}

/** The maximum length of a path parameter, in characters. */
export const PARAM_LENGTH_MAX = 512;

/**
 * Converts an OpenAPI path to the router's syntax: `{id}` becomes `:id`. A final `{path}` may contain slashes, and
 * becomes the wildcard.
 */
export function routePattern(path: string): string {
  return path.replace(/\{path\}$/, '*').replaceAll(/\{(\w+)\}/g, ':$1');
}

/**
 * Strips a leading `~` from each path parameter. The prefix escapes the ids `.` and `..`, which clients normalize away,
 * and ids such as `stats` that collide with a route. No id contains a `~`.
 */
export function unescapeParams(params: unknown): Readonly<Record<string, string>> {
  const values = withWildcardNamed(params as Readonly<Record<string, string>>);
  for (const name in values)
    if (values[name]?.startsWith('~') === true) return withoutTildes(values);
  return values;
}

function withWildcardNamed(
  values: Readonly<Record<string, string>>,
): Readonly<Record<string, string>> {
  const path = values['*'];
  return path === undefined ? values : { ...values, path };
}

function withoutTildes(values: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(values).map(([name, value]) => [name, value.replace(/^~/, '')]),
  );
}
