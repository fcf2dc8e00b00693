/**
 * `quorate recover` makes a new cluster of the directory of one surviving node.
 *
 * ```
 *  survivor's directory, only read ─▶ verify by replay ─▶ new directory: the logs, a new history, one voter
 * ```
 *
 * It differs from a backup and a restore in the id of the new cluster, which makes members of the old cluster stop when
 * they return (`protocols/membership/recovered-cluster.ts`).
 */
import { realClock } from '../../base/real-clock.ts';
import { LogError } from '../../log/format/log-error.ts';
import { recoveredClusterId } from '../../protocols/membership/recovered-cluster.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import { formatCount, formatNumber, formatTime } from '../terminal/layout.ts';
import type { Report } from '../terminal/report.ts';
import type { Invocation } from '../terminal/screen.ts';
import { escapeControls } from '../../base/terminal-text.ts';
import { assertEmpty, restoreOrCleanUp, startLines } from './restore.ts';
import { describeGaps, type StoppedNode, withStoppedNode } from './stopped-node.ts';

export interface RecoverOptions {
  readonly dataDir: string;
  readonly to: string;
}

export async function recover(invocation: Invocation, options: RecoverOptions): Promise<Report> {
  await assertEmpty(options.to);
  const source = { directory: options.dataDir, screen: invocation.screen };
  return withStoppedNode(source, (node) => writeCluster(invocation, options, node)).catch(
    explainRunning,
  );
}

function explainRunning(error: unknown): never {
  if (!(error instanceof LogError && error.code === 'in-use')) throw error;
  const [cause] = error.message.split('; ask it with');
  throw new CommandError(EXIT.usage, `${cause}; stop that node, then recover its directory`);
}

async function writeCluster(
  { env, screen }: Invocation,
  { dataDir, to }: RecoverOptions,
  node: StoppedNode,
): Promise<Report> {
  const { nodeId, header, sections, missing, defects } = node;
  const clusterId = recoveredClusterId(header.cluster_id, realClock.now());
  const target = { dataDir: to, nodeId };
  const written = await restoreOrCleanUp(node, { ...target, clusterId }, screen);
  const { directory, last, last_at, history } = written;
  const others = formatCount(sections.length - 1, 'other group');
  const lines = [
    `${to} holds main up to entry ${formatNumber(last)} and ${others}, as the cluster ${clusterId}`,
    `${nodeId} is its only voter; ${dataDir} is unchanged`,
    '',
    'may be lost:',
    ...lossesOf(node, last_at).map((loss) => `  - ${escapeControls(loss)}`),
    '',
    ...clockWarning(last_at),
    'keep the old members off, or empty their directories; remove CLUSTER_ID from the settings',
    ...startLines(env, target),
  ];
  const identity = { node_id: nodeId, cluster_id: clusterId, former_cluster_id: header.cluster_id };
  const content = { last, last_at, groups: sections.length, history, missing, defects };
  return { exit: EXIT.fine, data: { directory, ...identity, ...content }, lines };
}

function lossesOf(node: StoppedNode, lastAt: number): readonly string[] {
  return [
    `whatever the others acknowledged without ${node.nodeId}; its newest entry of main is from ${formatTime(lastAt)}`,
    'locks and claims among those entries: they can be granted again, with higher fencing tokens',
    ...describeGaps(node),
  ];
}

/** The fencing tokens of a new history are derived from the time (`projections/state-machine/token.ts`). */
function clockWarning(lastAt: number): readonly string[] {
  if (realClock.now() >= lastAt) return [];
  return [
    'warning: the clock of this machine is behind the log; if it is wrong, set it and recover again, so that fencing tokens rise',
  ];
}
