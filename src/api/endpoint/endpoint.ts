/**
 * An endpoint: one method of one path, as data. Routing, validation, OpenAPI and the documentation page
 * all read the same tables of these.
 */
import type { z } from 'zod';
import type { Role } from '../../projections/machine/projection.ts';
import type { Group } from '../../protocols/group/group.ts';
import type { Access } from '../access/access.ts';
import type { Caller } from '../access/roles.ts';
import type { AppliedIndex } from '../state/applied-index.ts';
import type { Metrics } from '../metrics/metrics.ts';
import type { ParkedClaims } from '../state/parked-claims.ts';
import type { ServedNode } from '../state/served-node.ts';
import type { JsonRead } from '../../base/json.ts';
import type { Problem, ProblemCode } from '../wire/problem.ts';

/** The largest body; beyond it 413 `too-large`, whatever the route. */
export const BODY_BYTES_MAX = 1024 * 1024;

export type Method = 'GET' | 'PUT' | 'POST' | 'DELETE';

/** A body as it came: the bytes for the fingerprint of a retry, and what they say. */
export interface Body {
  readonly bytes: Buffer;
  readonly json: JsonRead;
}

/** A request as endpoints see it. */
export interface Incoming {
  readonly method: string;
  readonly path: string;
  readonly params: unknown;
  readonly query: unknown;
  readonly headers: Readonly<Record<string, unknown>>;
  /** Undefined where nothing was sent. */
  readonly body: Body | undefined;
  /** Aborted when the caller has gone away before it was answered. */
  readonly gone: () => AbortSignal;
  /** Left out where one endpoint asks another, or a websocket asks for a read: `Serving` says who the caller is. */
  readonly caller?: Caller | undefined;
  /** The address it comes from; left out there as well. */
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

/** What endpoints work with. */
export interface Serving {
  readonly node: ServedNode;
  readonly applied: (group: Group) => AppliedIndex;
  readonly claims: ParkedClaims;
  readonly metrics: Metrics;
  readonly access: Access;
  /** Whoever asks, as far as it was admitted. */
  readonly caller: Caller;
}

/** The same for all requests. */
export type Shared = Omit<Serving, 'caller'>;

export interface Endpoint {
  readonly method: Method;
  /** As OpenAPI writes it: `/v1/work/{work_id}`. */
  readonly path: string;
  readonly summary: string;
  /** The least role; null: open to everybody, even where tokens are asked for. */
  readonly role: Role | null;
  readonly params?: z.ZodObject | undefined;
  readonly query?: z.ZodObject | undefined;
  readonly headers?: z.ZodObject | undefined;
  readonly body?: z.ZodType | undefined;
  /** The JSON of an answer with status 200; left out where the answer is not JSON. */
  readonly response?: z.ZodType;
  /** The operation id in OpenAPI; left out, it is made from method and path. */
  readonly operation?: string;
  /** Problems it may answer with, besides those any request can meet. */
  readonly problems?: readonly ProblemCode[];
  readonly reply: (serving: Serving, incoming: Incoming) => Promise<Reply> | Reply;
}

export const JSON_TYPE = 'application/json; charset=utf-8';

export function ok(body: unknown, headers: Readonly<Record<string, string>> = {}): Reply {
  return content(JSON.stringify(body), { 'content-type': JSON_TYPE, ...headers });
}

/** A reply of any media type; its headers say which. */
export function content(body: string | Buffer, headers: Readonly<Record<string, string>>): Reply {
  return { kind: 'content', status: 200, headers, body };
}

export function refusal(found: Problem, headers: Readonly<Record<string, string>> = {}): Reply {
  return { kind: 'refusal', problem: found, headers };
}

/** The longest value in a path, characters. */
export const PARAM_LENGTH_MAX = 512;

/** A path as the router writes it. */
export function routePattern(path: string): string {
  return path.replaceAll(/\{(\w+)\}/g, ':$1');
}

/**
 * The values of a path. A `~` before one is dropped: clients take `.` and `..` out of a path, and `stats` is a path of its own.
 * No id has this character.
 */
export function unescaped(params: unknown): Readonly<Record<string, string>> {
  const values = params as Readonly<Record<string, string>>;
  for (const name in values)
    if (values[name]?.startsWith('~') === true) return withoutTildes(values);
  return values;
}

function withoutTildes(values: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(values).map(([name, value]) => [name, value.replace(/^~/, '')]),
  );
}
