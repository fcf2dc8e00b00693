/** Endpoints that report the active and the supported rules versions, and that finish an upgrade. */
import { z } from 'zod';
import {
  type FinishResult,
  getSoloUpgrade,
  type UpgradeStatus,
} from '../../protocols/upgrade/upgrade.ts';
import { actorOf } from '../access/roles.ts';
import type { ServedNode, UpgradeControl } from '../state/served-node.ts';
import { Upgrade } from '../responses/upgrade.ts';
import { problem } from '../wire/problem.ts';
import { withTimeout } from '../../base/deadline.ts';
import {
  type Endpoint,
  type EndpointRequest,
  ok,
  refusal,
  type Reply,
  type RequestContext,
} from '../endpoint/endpoint.ts';
import { WRITE } from '../endpoint/fields.ts';
import { readPart, combineParts } from '../endpoint/request.ts';

/** Returns the cluster's upgrade controller, or a local one on a standalone node. */
function upgradeOf({ peering, nodeId, version, clock, main }: ServedNode): UpgradeControl {
  return peering?.upgrade ?? getSoloUpgrade({ nodeId, build: version, clock, group: main });
}

const OPTIONS = z.strictObject({ timeout: WRITE.timeout });

async function finish({ node, caller }: RequestContext, incoming: EndpointRequest): Promise<Reply> {
  const request = combineParts({ query: readPart('query', OPTIONS, incoming) });
  if (request.kind === 'problem') return refusal(request.problem);
  const { timeout: within } = request.values.query;
  const limit = { clock: node.clock, within, otherwise: undefined };
  return finishReply(await withTimeout(upgradeOf(node).finish(actorOf(caller)), limit));
}

function finishReply(finished: FinishResult | undefined): Reply {
  if (finished === undefined)
    return refusal(
      problem(
        'commit-unknown',
        'the upgrade is still in progress; check GET /v1/upgrade before you repeat the request',
      ),
    );
  return finished.kind === 'finished' ? ok(finished.status) : refusal(upgradeProblem(finished));
}

function upgradeProblem({ reason, status }: Extract<FinishResult, { readonly kind: 'refused' }>) {
  const { rules_version, behind }: UpgradeStatus = status;
  return problem('upgrade-required', reason, { rules_version, behind });
}

export const UPGRADE: readonly Endpoint[] = [
  {
    method: 'GET',
    path: '/v1/upgrade',
    operation: 'getUpgrade',
    summary: 'Get the rules version in force and the newest one that each node supports.',
    role: 'reader',
    response: Upgrade,
    reply: async ({ node }) => ok(await upgradeOf(node).status()),
  },
  {
    method: 'POST',
    path: '/v1/upgrade',
    operation: 'finishUpgrade',
    summary: 'Finish an upgrade: put the newest rules version in force that every node knows.',
    role: 'operator',
    query: OPTIONS,
    response: Upgrade,
    problems: ['upgrade-required', 'commit-unknown'],
    reply: finish,
  },
];
