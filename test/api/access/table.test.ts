/** Every endpoint, and every command, asked for with each role and without a token: each cell by a request. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { permits, ROLES } from '../../../src/api/access/roles.ts';
import type { Endpoint } from '../../../src/api/endpoint/endpoint.ts';
import { ENDPOINTS } from '../../../src/api/server/endpoints.ts';
import type { Role } from '../../../src/projections/state-machine/projection.ts';
import { MAIN_PROJECTIONS } from '../../../src/projections/registry.ts';
import { Asking, type Said } from '../ask.ts';
import { type RunningNode, startNode } from '../../support/api/running-node.ts';
import { bearing, tokenAccess, TOKENS } from './token-node.ts';

let node: RunningNode;
let ask: Asking;
beforeAll(async () => {
  node = await startNode({ access: tokenAccess() });
  ask = new Asking(node.server);
});
afterAll(() => node.stop());

const CALLERS = [null, ...ROLES] as const;

function headersOf(caller: Role | null): Record<string, string> {
  return caller === null ? {} : bearing(TOKENS[caller]);
}

/** What the door says: `open`, or why it is closed. Behind it a request may fail for reasons of its own. */
function verdictIn({ status, body }: Said): string {
  return 'required_role' in body ? `${status} ${body.code}` : 'open';
}

function verdictFor(caller: Role | null, needed: Role | null): string {
  if (needed === null || permits(caller, needed)) return 'open';
  return caller === null ? '401 unauthenticated' : '403 forbidden';
}

async function verdicts(said: (caller: Role | null) => Promise<Said>): Promise<object> {
  const row: Record<string, string> = {};
  for (const caller of CALLERS) row[String(caller)] = verdictIn(await said(caller));
  return row;
}

function expected(needed: Role | null): object {
  return Object.fromEntries(CALLERS.map((caller) => [String(caller), verdictFor(caller, needed)]));
}

/** Metrics and the documentation are served as well, and made for each server. */
const SERVED: readonly Pick<Endpoint, 'method' | 'path' | 'role'>[] = [
  ...ENDPOINTS,
  { method: 'GET', path: '/metrics', role: 'reader' },
  { method: 'GET', path: '/v1/stream', role: 'reader' },
  { method: 'GET', path: '/openapi.json', role: null },
  { method: 'GET', path: '/docs', role: null },
];

describe('endpoints', () => {
  test.each(SERVED.map((endpoint) => [`${endpoint.method} ${endpoint.path}`, endpoint] as const))(
    '%s',
    async (_name, { method, path, role }) => {
      const url = path.replaceAll(/\{\w+\}/g, 'x');
      const body = method === 'GET' ? undefined : {};
      const row = await verdicts((caller) => ask.send(method, url, body, headersOf(caller)));
      expect(row).toEqual(expected(role));
    },
  );
});

const COMMANDS = MAIN_PROJECTIONS.flatMap(({ commands }) => Object.entries(commands)).filter(
  ([, { origin }]) => origin === 'client',
);

describe('commands at the generic door', () => {
  test.each(COMMANDS.map(([type, { role }]) => [type, role] as const))('%s', async (type, role) => {
    const row = await verdicts((caller) =>
      ask.post('/v1/commands', { type, data: { nonsense: 1 } }, headersOf(caller)),
    );
    expect(row).toEqual(expected(role));
  });
});

test('both tables tell roles apart', () => {
  const served = new Set(SERVED.map(({ role }) => role));
  expect([...served]).toEqual(expect.arrayContaining([null, 'reader', 'worker', 'operator']));
  expect(new Set(COMMANDS.map(([, { role }]) => role)).size).toBeGreaterThan(1);
});
