import { afterAll, beforeAll, expect, test } from 'vitest';
import { LOCAL_ACCESS } from '../../../src/api/access/access.ts';
import {
  createAuthorizedReads,
  type ReadHandlerFactory,
} from '../../../src/api/endpoint/authorized-reads.ts';
import { AppliedIndexWaiter } from '../../../src/api/state/applied-index.ts';
import { Metrics } from '../../../src/api/metrics/metrics.ts';
import { LiveWork } from '../../../src/api/state/live-work.ts';
import { ParkedClaims } from '../../../src/api/state/parked-claims.ts';
import { ParkedLocks } from '../../../src/api/state/parked-locks.ts';
import { ok, type ServerContext } from '../../../src/api/endpoint/endpoint.ts';
import { query } from '../../../src/api/endpoint/query.ts';
import { realClock } from '../../../src/base/real-clock.ts';
import type { Role } from '../../../src/projections/state-machine/projection.ts';
import { type RunningNode, startNode } from '../../support/api/running-node.ts';

let node: RunningNode;
let serving: ServerContext;
let readsOf: ReadHandlerFactory;
beforeAll(async () => {
  node = await startNode();
  serving = {
    node: node.node,
    applied: (group) => new AppliedIndexWaiter(group, realClock),
    claims: new ParkedClaims(node.group, realClock),
    live: new LiveWork(node.node),
    locks: new ParkedLocks(node.group, realClock),
    metrics: new Metrics(node.node),
    access: LOCAL_ACCESS,
  };
  const secret = query({
    path: '/v1/secret',
    summary: 'For operators.',
    role: 'operator',
    consistency: 'local',
    reply: () => ok({ secret: 7 }),
  });
  readsOf = createAuthorizedReads([secret], serving);
});
afterAll(async () => {
  serving.metrics.stop();
  await node.stop();
});

async function read(role: Role): Promise<object> {
  const ask = readsOf({ actor: 'a', role });
  const reply = (await ask('/v1/secret', new AbortController().signal))();
  return reply.kind === 'refusal' ? reply.problem : JSON.parse(String(reply.body));
}

test('a read on a websocket takes the role of its endpoint', async () => {
  expect(await read('worker')).toMatchObject({ code: 'forbidden', required_role: 'operator' });
  expect(await read('operator')).toEqual({ secret: 7 });
  expect(await read('worker')).toMatchObject({ status: 403 });
});
