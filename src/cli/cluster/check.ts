/** `quorate check` runs health checks on the fleet, and prints one line with the result of each check. */
import { z } from 'zod';
import type { FleetNode } from '../../client/client.ts';
import type { Invocation, Screen } from '../terminal/screen.ts';
import { EXIT } from '../terminal/exit.ts';
import type { ConnectionFlags } from '../terminal/declare.ts';
import { formatColumns } from '../terminal/layout.ts';
import { parseResponse } from '../terminal/node-address.ts';
import type { Report } from '../terminal/report.ts';
import { withNode } from '../terminal/connection.ts';
import { escapeControls } from '../../base/terminal-text.ts';
import { IF_MAJORITY_LOST } from '../../api/wire/lost-majority.ts';

export interface CheckOptions extends ConnectionFlags {
  /** Minimum number of alive nodes. */
  readonly minPeers: number;
  /** Ids of the nodes that must be alive. */
  readonly expect?: readonly string[];
}

const STATUS = z.object({
  leader_id: z.string().nullable(),
  voters_alive: z.number(),
  voter_quorum_size: z.number(),
  voter_quorum_ok: z.boolean(),
  etcd: z.object({ problem: z.string().nullable() }).optional().catch(undefined),
  background_loops: z.array(z.object({ name: z.string(), status: z.string() })),
});
type Status = z.output<typeof STATUS>;

export interface CheckResult {
  readonly check: string;
  readonly ok: boolean;
  readonly detail: string;
}

interface FleetState {
  readonly status: Status;
  readonly nodes: readonly FleetNode[];
  readonly alive: readonly FleetNode[];
}

type Check = (seen: FleetState, options: CheckOptions) => CheckResult | undefined;

const CHECKS: readonly Check[] = [
  ({ status: { leader_id } }) => ({
    check: 'leader',
    ok: leader_id !== null,
    detail: leader_id ?? 'no leader is known',
  }),
  ({ status: { etcd } }) =>
    etcd && {
      check: 'etcd',
      ok: etcd.problem === null,
      detail: etcd.problem ?? 'answers and has space',
    },
  enoughVoters,
  ({ alive }, { minPeers }) => ({
    check: 'alive nodes',
    ok: alive.length >= minPeers,
    detail: `${alive.length} alive, at least ${minPeers} expected`,
  }),
  expectedNodes,
  oneVersion,
  loopsWithoutError,
];

const WITHOUT_MAJORITY_ON_ETCD =
  'the cluster goes on, but etcd keeps every entry until they are back, and no group can be sealed';

function enoughVoters({ status }: FleetState): CheckResult {
  const { voters_alive: alive, voter_quorum_size: needed, voter_quorum_ok: ok, etcd } = status;
  const [check, counts, advice] =
    etcd === undefined
      ? ['majority of voters', `${alive} alive, ${needed} needed`, IF_MAJORITY_LOST]
      : ['voters', `${alive} alive, ${needed} needed to copy the log`, WITHOUT_MAJORITY_ON_ETCD];
  return { check, ok, detail: ok ? counts : `${counts}; ${advice}` };
}

/** Checks that the nodes in `--expect` are alive. Without that option, checks every node that has not left. */
function expectedNodes({ nodes, alive }: FleetState, { expect }: CheckOptions): CheckResult {
  const known = nodes.filter(({ state }) => state !== 'left').map(({ node_id }) => node_id);
  const present = new Set(alive.map(({ node_id }) => node_id));
  const missing = (expect ?? known).filter((id) => !present.has(id));
  const detail = missing.length === 0 ? 'all are alive' : `not alive: ${missing.join(', ')}`;
  return { check: 'expected nodes', ok: missing.length === 0, detail };
}

function oneVersion({ alive }: FleetState): CheckResult {
  // A manually registered node may have no version.
  const versions = [...new Set(alive.flatMap(({ version }) => version ?? []))].sort();
  const detail = versions.join(', ') || 'no node reports a version';
  return { check: 'one version', ok: versions.length < 2, detail };
}

function loopsWithoutError({ status }: FleetState): CheckResult {
  const failing = status.background_loops.filter((loop) => loop.status === 'error');
  const detail = failing.map(({ name }) => name).join(', ') || 'all loops work';
  return { check: 'background loops', ok: failing.length === 0, detail };
}

export function checkFleet(invocation: Invocation, options: CheckOptions): Promise<Report> {
  return withNode(invocation, options, async ({ client, call, screen }) => {
    const status = parseResponse(STATUS, await client.cluster.status(call));
    // Use a local read, so that the checks also run without a leader.
    const nodes: FleetNode[] = [];
    for await (const node of client.nodes.each({}, { ...call, limit: 1000, consistency: 'local' }))
      nodes.push(node);
    const alive = nodes.filter(({ state }) => state === 'alive');
    return reportOfChecks(
      screen,
      CHECKS.flatMap((check) => check({ status, nodes, alive }, options) ?? []),
    );
  });
}

export function reportOfChecks(screen: Screen, rows: readonly CheckResult[]): Report {
  const lines = rows.map(({ check, ok, detail }) => [
    ok ? screen.paint('green', '✓') : screen.paint('red', '✗'),
    check,
    escapeControls(detail),
  ]);
  const exit = rows.every(({ ok }) => ok) ? EXIT.fine : EXIT.finding;
  return { exit, data: rows, rows, lines: formatColumns(lines) };
}
