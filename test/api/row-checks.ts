/** Two checks of what REST says about rows. Create each once for a node, and call it after every entry. */
import { expect } from 'vitest';
import { LOCAL_CALLER } from '../../src/api/access/roles.ts';
import type { Reply, RequestContext } from '../../src/api/endpoint/endpoint.ts';
import { ENDPOINTS } from '../../src/api/server/endpoints.ts';
import type { ServedNode } from '../../src/api/state/served-node.ts';
import { rulesInForce } from '../../src/projections/state-machine/rules.ts';
import { isEnd, WORK } from '../../src/projections/work-queue/items/work-table.ts';
import type { WorkView } from '../../src/projections/work-queue/queries.ts';

export type CheckedNode = Pick<ServedNode, 'main' | 'clock'>;
type Content = Extract<Reply, { kind: 'content' }>;
type Params = Readonly<Record<string, string>>;

/** Each route that has an ETag, with the table whose rows fill in its path. */
export const ROW_ROUTES: Readonly<Record<string, string>> = {
  '/v1/work/{work_id}': 'work',
  '/v1/locks/{name}': 'locks',
  '/v1/nodes/{node_id}': 'nodes',
  '/v1/assignments/{job_id}': 'assignments',
  '/v1/jobs/{job_id}': 'jobs',
  '/v1/jobs/{job_id}/dc-managers/{dc_id}': 'job_claims',
  '/v1/jobs/{job_id}/datacenters/{dc_id}': 'dc_jobs',
  '/v1/queues/{queue}': 'work_queues',
  '/v1/training/{config}': 'training',
  '/v1/webhooks/{id}': 'webhooks',
};

const READS = new Map(
  ENDPOINTS.filter((one) => one.method === 'GET').map((one) => [one.path, one]),
);
const NEVER = new AbortController().signal;

/** Calls the endpoint without HTTP, which would take ten times as long. Returns undefined for a refusal. */
async function read(node: CheckedNode, route: string, params: Params, etag?: string) {
  const serving = { node, caller: LOCAL_CALLER } as unknown as RequestContext;
  const reply = await READS.get(route)!.reply(serving, {
    method: 'GET',
    path: route,
    params,
    query: { consistency: 'local' },
    headers: { 'if-none-match': etag },
    body: undefined,
    gone: () => NEVER,
  });
  return reply.kind === 'content' ? reply : undefined;
}

function paramsOf({ main }: CheckedNode, route: string): readonly Params[] {
  const table = main.machine.allTables().find((one) => one.definition.name === ROW_ROUTES[route]);
  const names = [...route.matchAll(/\{(\w+)\}/g)].map(([, name]) => name!);
  return ([...table!.rows()] as Params[]).map((row) =>
    Object.fromEntries(names.map((name) => [name, String(row[name])])),
  );
}

/** Returns the body without the fields that count down between entries. */
function loggedPartOf({ body }: Content): string {
  return String(body).replaceAll(/"(?:expires_in|retry_after_seconds)":\w+/g, '');
}

export interface ConditionalReadCheck {
  (): Promise<void>;
  /** The routes that have answered 304, each with `plain` or `hashed` for the form of the ETag. */
  readonly notModified: ReadonlySet<string>;
}

/** Checks that a 304 is true for whoever got that ETag at any earlier entry. */
export function createConditionalReadCheck(node: CheckedNode): ConditionalReadCheck {
  /** The bodies that were ever sent, by row and ETag. */
  const sent = new Map<string, Set<string>>();
  const notModified = new Set<string>();
  const checkRow = async (route: string, params: Params): Promise<void> => {
    const reply = await read(node, route, params);
    if (reply === undefined) return;
    const etag = String(reply.headers['etag']);
    const key = JSON.stringify([route, params, etag]);
    const bodies = (sent.get(key) ?? new Set<string>()).add(loggedPartOf(reply));
    sent.set(key, bodies);
    if ((await read(node, route, params, etag))!.status !== 304) return;
    notModified.add(`${route} ${formOf(etag)}`);
    expectOneBody(bodies, `${key} at entry ${node.main.machine.position.index}`);
  };
  const check = async (): Promise<void> => {
    for (const route of Object.keys(ROW_ROUTES))
      for (const params of paramsOf(node, route)) await checkRow(route, params);
  };
  return Object.assign(check, { notModified });
}

function formOf(etag: string): string {
  return etag.includes('-') ? 'hashed' : 'plain';
}

function expectOneBody(bodies: ReadonlySet<string>, where: string): void {
  const [first, second] = bodies;
  if (second !== undefined) expect(second, `304 for ${where}`).toBe(first);
}

const OF_ATTEMPT = ['claimed_by', 'token', 'claimed_at', 'started_at', 'lease_ms'];

interface Move {
  readonly before: WorkView;
  readonly after: WorkView;
  readonly rules: number;
}

/** The fields that may become empty, and when. `docs/items.md` has the same table. */
const MAY_EMPTY: readonly (readonly [fields: readonly string[], when: (move: Move) => boolean])[] =
  [
    [['waiting_on', 'reserved_by', 'excluded_nodes'], () => true],
    [['deadline_at', 'expires_in'], () => true],
    [OF_ATTEMPT, ({ after }) => ['pending', 'scheduled'].includes(after.status)],
    // One entry can end an attempt and begin the next.
    [['started_at'], ({ before, after }) => after.claim_count > before.claim_count],
    [['error'], ({ after }) => after.status === 'completed'],
    [['error', 'ended_at'], ({ before, after }) => isEnd(before.status) && !isEnd(after.status)],
    [['started_at', 'not_before'], ({ rules }) => rules < 4],
  ];

function isEmpty(value: unknown): boolean {
  return ['null', '[]', '{}'].includes(JSON.stringify(value ?? null));
}

function lostFields(move: Move): readonly string[] {
  const allowed = MAY_EMPTY.filter(([, when]) => when(move)).flatMap(([fields]) => fields);
  return Object.entries(move.before)
    .filter(([name, value]) => !isEmpty(value) && isEmpty(move.after[name as keyof WorkView]))
    .map(([name]) => name)
    .filter((name) => !allowed.includes(name));
}

/** Checks that no field of an item becomes empty, except as the manual says. */
export function createKeptValuesCheck(node: CheckedNode): () => Promise<void> {
  const seen = new Map<string, WorkView>();
  return async () => {
    const { tables, position } = node.main.machine;
    for (const { work_id, added_index } of Array.from(tables.of(WORK).rows())) {
      const reply = await read(node, '/v1/work/{work_id}', { work_id });
      const after = JSON.parse(String(reply!.body)) as WorkView;
      const key = `${work_id} of entry ${added_index}`;
      const before = seen.get(key) ?? after;
      seen.set(key, after);
      const lost = lostFields({ before, after, rules: rulesInForce(tables) });
      const move = `${key}, ${before.status} to ${after.status} at entry ${position.index}`;
      if (lost.length > 0) expect.fail(`${move}, lost ${lost.join(', ')}`);
    }
  };
}
