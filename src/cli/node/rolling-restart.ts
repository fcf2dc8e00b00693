/** `quorate rolling-restart` finds the nodes and machines of a cluster, and runs the operator's command for each. */
import { spawn } from 'node:child_process';
import { z } from 'zod';
import { realClock } from '../../base/real-clock.ts';
import { connect, type ListedNode } from '../../client/client.ts';
import { realEnvironment } from '../../client/connection/environment.ts';
import { parseNodeUrl } from '../../config/locations.ts';
import { parseHost } from '../../config/values.ts';
import { formatEndpoint, parseAddress } from '../../protocols/transport/address.ts';
import { type Service, withService } from '../terminal/connection.ts';
import type { ConnectionFlags } from '../terminal/declare.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import { formatColumns } from '../terminal/layout.ts';
import { readAddress } from '../terminal/node-address.ts';
import type { Report } from '../terminal/report.ts';
import type { Invocation } from '../terminal/screen.ts';
import { escapeControls } from '../../base/terminal-text.ts';
import {
  type Fleet,
  inOrder,
  majorityOf,
  type NodeState,
  RollingRestart,
  type Target,
} from './rolling-plan.ts';
import { describeEnd } from './supervisor.ts';

const PROBE_MS = 3_000;

export interface RollingFlags extends ConnectionFlags {
  readonly command: string;
  readonly parallel: number;
  /** In seconds. */
  readonly timeout: number;
  readonly pause: number;
  readonly nodesOnly?: true;
  readonly allowOutage?: true;
  readonly dryRun?: true;
}

interface Member {
  readonly id: string;
  readonly addresses: readonly string[];
}

interface Survey {
  readonly voters: readonly string[];
  /** The HTTP address of each member that answers. */
  readonly urls: ReadonlyMap<string, string>;
  readonly targets: readonly Target[];
  /** The members that do not answer, and are therefore not restarted. */
  readonly skipped: readonly string[];
}

export async function rollingRestart(invocation: Invocation, flags: RollingFlags): Promise<Report> {
  const found = await withService(invocation, flags, (service) => survey(service, flags));
  assertMajority(found, flags);
  const { targets, skipped } = found;
  if (flags.dryRun === true) return planReport(found);
  const { restarted, failures } = await new RollingRestart({
    fleet: fleetOf(found, flags, invocation.env),
    clock: realClock,
    voters: found.voters,
    allowOutage: flags.allowOutage === true,
    parallel: flags.parallel,
    timeout: flags.timeout * 1000,
    pause: flags.pause * 1000,
    tell: (line) => invocation.screen.printStderr(escapeControls(line)),
  }).run(targets);
  const left = [...targets.map(({ id }) => id).filter((id) => !restarted.includes(id)), ...skipped];
  const lines = [
    ...failures.map((failure) => `stopped at ${escapeControls(failure)}`),
    ...skippedLines(found),
    `restarted ${restarted.length} of ${restarted.length + left.length}${left.length === 0 ? '' : `; not done: ${left.join(', ')}`}`,
  ];
  return {
    exit: left.length === 0 ? EXIT.fine : EXIT.finding,
    data: { restarted, not_done: left, failures },
    lines,
  };
}

function planReport(found: Survey): Report {
  const { targets, skipped } = found;
  const rows = targets.map(({ id, role, host }) => [id, role, host || '-']);
  const lines = [
    ...formatColumns([['NODE_ID', 'NODE_ROLE', 'NODE_HOST'], ...rows]),
    ...skippedLines(found),
  ];
  return { exit: EXIT.fine, data: { targets, skipped }, rows: targets, lines };
}

function skippedLines({ skipped }: Survey): readonly string[] {
  return skipped.map(
    (id) => `${id} does not answer and is left out; if it runs, add its address to --url`,
  );
}

function assertMajority({ voters, skipped }: Survey, { allowOutage }: RollingFlags): void {
  const down = voters.filter((id) => skipped.includes(id));
  if (allowOutage === true || voters.length - down.length > majorityOf(voters)) return;
  const cause =
    down.length === 0
      ? `${majorityOf(voters)} of ${voters.length} voters must run`
      : `no answer came from ${down.join(', ')}; start them, or add their addresses to --url`;
  throw new CommandError(
    EXIT.finding,
    `nothing was restarted, because the cluster would lose its majority: ${cause}. --allow-outage restarts it anyway`,
  );
}

async function survey({ client, call }: Service, flags: RollingFlags): Promise<Survey> {
  const { voters, learners, leader_id } = await client.cluster.raft(call);
  const fleet: ListedNode[] = [];
  for await (const node of client.nodes.each({}, call)) fleet.push(node);
  const members = [...voters, ...learners];
  const urls = await locate(members, fleet, flags.url.map(readAddress));
  const ids = members.map(({ id }) => id);
  const machines = fleet
    .filter(({ node_id, state, reports }) => state === 'alive' && reports && !ids.includes(node_id))
    .map(({ node_id: id, addresses }) => targetOf({ id, addresses }, 'machine'));
  const nodes = members
    .filter(({ id }) => urls.has(id))
    .map((member) =>
      targetOf(member, voters.includes(member) ? 'voter' : 'learner', urls.get(member.id)),
    );
  return {
    voters: voters.map(({ id }) => id),
    urls,
    targets: inOrder(flags.nodesOnly === true ? nodes : [...nodes, ...machines], leader_id),
    skipped: ids.filter((id) => !urls.has(id)),
  };
}

/**
 * Prefers the host at which the target answered, because its first address may be unreachable from here. A machine
 * registers any text as its address, so only a valid host is passed on.
 */
function targetOf({ id, addresses }: Member, role: Target['role'], url = ''): Target {
  const hosts = addresses.flatMap((address) => parseHost(hostIn(address)) ?? []);
  const [host = ''] = [...hosts.filter((each) => each === parseHost(hostIn(url))), ...hosts];
  return { id, role, host };
}

function hostIn(address: string): string {
  return parseNodeUrl(address)?.hostname ?? address;
}

/**
 * Finds the HTTP address of each member. The candidates are the given addresses, those that the members registered, and
 * their hosts with the given ports. `/health` needs no token, and tells which node is there.
 */
async function locate(
  members: readonly Member[],
  fleet: readonly ListedNode[],
  given: readonly string[],
): Promise<ReadonlyMap<string, string>> {
  const registered = fleet.filter(({ node_id }) => members.some(({ id }) => id === node_id));
  const ofMembers = members.flatMap(({ addresses }) =>
    addresses.flatMap((address) => urlsFor(address, given)),
  );
  const candidates = new Set([
    ...given,
    ...ofMembers,
    ...registered.flatMap(({ addresses }) => addresses),
  ]);
  const answers = await Promise.all(
    [...candidates].map(async (url) => ({ url, health: await healthAt(url) })),
  );
  // The first candidate of a node wins, because later entries of a map replace earlier ones.
  return new Map(
    answers.toReversed().flatMap(({ url, health }) => (health ? [[health.node_id, url]] : [])),
  );
}

function urlsFor(address: string, given: readonly string[]): readonly string[] {
  const target = parseAddress(address);
  if (target === undefined) return [];
  if (target.kind === 'websocket') return [readAddress(address.replace(/\/v1\/peers$/, ''))];
  return given.map((url) => {
    const { protocol, port } = new URL(url);
    return `${protocol}//${formatEndpoint(target.host, Number(port)).replace(/:0$/, '')}`;
  });
}

const HEALTH = z.object({
  node_id: z.string(),
  uptime_seconds: z.number(),
  leader_id: z.string().nullable(),
});
const READINESS = z.object({ index: z.number().default(-1), detail: z.string().optional() });

async function getJson(url: string): Promise<unknown> {
  try {
    return await (
      await realEnvironment.fetch(url, { signal: AbortSignal.timeout(PROBE_MS) })
    ).json();
  } catch {
    return undefined;
  }
}

async function healthAt(url: string): Promise<z.output<typeof HEALTH> | undefined> {
  return HEALTH.safeParse(await getJson(`${url}/health`)).data;
}

async function stateAt(url: string, id: string): Promise<NodeState | undefined> {
  const health = await healthAt(url);
  if (health?.node_id !== id) return undefined;
  const { data } = READINESS.safeParse(await getJson(`${url}/readyz?ignore=space`));
  if (data === undefined) return undefined;
  return { uptimeSeconds: health.uptime_seconds, leader: health.leader_id, ...readinessOf(data) };
}

function readinessOf({ index, detail = 'it is not ready' }: z.output<typeof READINESS>) {
  return { index, unready: index < 0 ? detail : undefined };
}

function fleetOf({ urls, voters }: Survey, flags: RollingFlags, env: NodeJS.ProcessEnv): Fleet {
  const { token } = flags;
  const client = connect(
    voters.flatMap((id) => urls.get(id) ?? []),
    { token, timeoutMs: 15_000 },
  );
  return {
    stateOf: async (id) => (urls.has(id) ? stateAt(String(urls.get(id)), id) : undefined),
    isAlive: (id) =>
      client.nodes.get(id).then(
        (node) => node?.state === 'alive',
        () => false,
      ),
    transfer: (from) =>
      connect(String(urls.get(from)), { token })
        .cluster.transfer(undefined, { retry: false })
        .then(
          () => undefined,
          ({ message }: Error) => `it cannot hand leadership over: ${message}`,
        ),
    restart: (target) => runCommand(flags, target, env),
  };
}

/** The target reaches the shell as variables, so no name can change the command. Its output goes to stderr. */
function runCommand(
  { command, timeout }: RollingFlags,
  { id, role, host }: Target,
  env: NodeJS.ProcessEnv,
): Promise<string | undefined> {
  const child = spawn('/bin/sh', ['-c', command], {
    env: { ...env, NODE_ID: id, NODE_ROLE: role, NODE_HOST: host },
    stdio: ['ignore', 2, 2],
    timeout: timeout * 1000,
    killSignal: 'SIGKILL',
  });
  return new Promise((resolve) => {
    child.once('error', ({ message }) => resolve(`the command cannot be run: ${message}`));
    child.once('exit', (code, signal) => {
      const end = child.killed ? `took longer than ${timeout} s` : describeEnd({ code, signal });
      resolve(code === 0 ? undefined : `the command ${end}`);
    });
  });
}
