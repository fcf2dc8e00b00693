/** `quorate cluster` runs several node processes on this machine, until a signal arrives or all of them have exited. */
import { join, resolve } from 'node:path';
import { EXIT, type Exit } from '../terminal/exit.ts';
import type { OutputFlags } from '../terminal/declare.ts';
import type { Invocation } from '../terminal/screen.ts';
import { formatColumns } from '../terminal/layout.ts';
import { type Report, printReport } from '../terminal/report.ts';
import { LocalCluster, type NodePlan } from './local-cluster.ts';
import { LocalEtcd } from './local-etcd.ts';
import type { LocalNode, NodeExit } from './local-node.ts';
import { ensureLocalSecret } from './local-secret.ts';
import { allocatePorts } from './ports.ts';
import { ownCommand } from '../terminal/this-command.ts';

export interface ClusterOptions {
  readonly nodes: number;
  readonly dir: string;
  /** The HTTP port of the first node. The other nodes use the following ports. 0 selects free ports. */
  readonly port: number;
  readonly raftPort: number;
  readonly etcd?: boolean;
}

export async function runCluster(
  invocation: Invocation,
  options: ClusterOptions & OutputFlags,
): Promise<Exit> {
  const plans = await planNodes(options, invocation.env);
  if (options.etcd !== true) return runNodes(invocation, plans, options);
  const taken = plans.flatMap(({ port, raftPort }) => [port, raftPort]);
  const etcd = await LocalEtcd.launch(invocation, resolve(options.dir), taken);
  try {
    const onEtcd = plans.map((plan) => withEtcd(plan, etcd.endpoint));
    return await runNodes(invocation, onEtcd, options, etcd);
  } finally {
    await etcd.stop();
  }
}

/** Drops the settings for another etcd, such as its certificates. */
function withEtcd(plan: NodePlan, etcd: string): NodePlan {
  const kept = Object.entries(plan.env).filter(([name]) => !name.startsWith('QUORATE_ETCD_'));
  return { ...plan, etcd, env: Object.fromEntries(kept) };
}

async function runNodes(
  { screen, env }: Invocation,
  plans: readonly NodePlan[],
  options: OutputFlags,
  etcd?: LocalEtcd,
): Promise<Exit> {
  const local = LocalCluster.launch(screen, plans);
  const leaveReader = screen.ignoreClosedStdout();
  const release = stopOnSignals(local);
  try {
    if (await local.ready())
      printReport(screen, await overview({ screen, env }, local.nodes, etcd), options.output);
    await local.ended;
    return exitOf(await local.stop());
  } finally {
    release();
    leaveReader();
  }
}

async function planNodes(
  { nodes, dir, port, raftPort }: ClusterOptions,
  env: NodeJS.ProcessEnv,
): Promise<readonly NodePlan[]> {
  const ports = await allocatePorts(port, nodes);
  const raftPorts = await allocatePorts(raftPort, nodes, ports);
  const places = ports.map((http, place) => ({
    id: `node-${place + 1}`,
    port: http,
    raftPort: Number(raftPorts[place]),
  }));
  const secret = await ensureLocalSecret(resolve(dir), env);
  const peers = places.map((one) => `${one.id}@127.0.0.1:${one.port}:${one.raftPort}`).join(',');
  return places.map((one) => ({
    ...one,
    directory: join(resolve(dir), one.id),
    peers,
    env: { ...ownEnvironment(env), ...secret?.env },
    secretFile: secret?.file,
  }));
}

/** Variables that refer to another cluster, which the local nodes must not join. */
const FOREIGN = ['QUORATE_JOIN', 'QUORATE_P2P_VOTERS', 'RINGRIFT_P2P_VOTERS'];

function ownEnvironment(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !FOREIGN.includes(name)));
}

/**
 * Returns success if every node that was asked to stop exited with 0. An empty list means that all nodes had already
 * exited, which is a failure.
 */
function exitOf(endings: readonly NodeExit[]): Exit {
  const stopped = endings.length > 0 && endings.every(({ code }) => code === 0);
  return stopped ? EXIT.fine : EXIT.finding;
}

const SIGNALS = ['SIGTERM', 'SIGINT'] as const;

/**
 * Stops the cluster on SIGTERM or SIGINT. A terminal also sends Ctrl-C to the nodes, which tolerate the duplicate
 * signal.
 */
function stopOnSignals(local: LocalCluster): () => void {
  const onSignal = (): void => void local.stop();
  for (const signal of SIGNALS) process.on(signal, onSignal);
  return () => {
    for (const signal of SIGNALS) process.off(signal, onSignal);
  };
}

interface Row {
  readonly node_id: string;
  readonly url: string;
  readonly role: string;
  readonly pid: number | undefined;
}

async function overview(
  invocation: Invocation,
  nodes: readonly LocalNode[],
  etcd: LocalEtcd | undefined,
): Promise<Report> {
  const rows = await Promise.all(nodes.map(rowOf));
  const report = { exit: EXIT.fine, data: { nodes: rows }, rows, lines: linesOf(invocation, rows) };
  if (etcd === undefined) return report;
  const { endpoint, pid } = etcd;
  const lines = ['', `etcd runs at ${endpoint}, with the PID ${pid}.`, ...report.lines];
  return { ...report, data: { nodes: rows, etcd: { endpoint, pid } }, lines };
}

async function rowOf(node: LocalNode): Promise<Row> {
  const { role = 'unknown' } = (await node.tryGet('/health')) ?? {};
  return { node_id: node.id, url: node.url, role: String(role), pid: node.pid };
}

function linesOf({ screen, env }: Invocation, rows: readonly Row[]): readonly string[] {
  const head = ['NODE', 'URL', 'ROLE', 'PID'].map((title) => screen.paint('dim', title));
  const table = rows.map(({ node_id, url, role, pid }) => [
    screen.paint('bold', node_id),
    screen.paint('cyan', url),
    role === 'leader' ? screen.paint('green', role) : role,
    String(pid),
  ]);
  return [
    '',
    ...formatColumns([head, ...table]),
    '',
    ...formatTips(rows, ownCommand(env)),
    screen.paint('dim', 'Ctrl-C stops them all.'),
    '',
  ];
}

/**
 * Returns the commands to try. They all address a follower, which still responds after the last tip has killed the
 * leader.
 */
function formatTips(rows: readonly Row[], command: string): readonly string[] {
  const isLeader = ({ role }: Row): boolean => role === 'leader';
  const url = (rows.find((row) => !isLeader(row)) ?? rows[0])?.url;
  const kill = rows
    .filter(isLeader)
    .flatMap(({ pid }) => [
      'Kill the leader. The others elect a new one, and no data is lost:',
      `  kill -9 ${pid}`,
      `  ${command} work show w1 --url ${url}`,
    ]);
  return [
    `Dashboard: ${url}`,
    'To try from another terminal:',
    `  ${command} raft status --url ${url}`,
    `  ${command} work add w1 --type training --url ${url}`,
    ...kill,
    '',
  ];
}
