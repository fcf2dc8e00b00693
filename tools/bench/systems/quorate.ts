/** Three of our nodes, as an operator would start them: their defaults, and a list of peers. */
import { join } from 'node:path';
import { allocatePorts } from '../../../src/cli/cluster/ports.ts';
import { freePorts } from '../../../test/support/processes/free-ports.ts';
import { NodeProcess } from '../../../test/support/processes/restartable-node.ts';
import { NODE_ID } from '../../read-log.ts';
import { asked, type Cluster, type Founding, type Member, type NodeReport } from './cluster.ts';
import type { Settings } from '../harness/benchmark.ts';

const NODES = 3;
const ALONE: Readonly<Record<string, string>> = { QUORATE_NODE_ID: NODE_ID };

class QuorateMember implements Member {
  readonly id: string;
  readonly directory: string;
  readonly #process: NodeProcess;

  constructor(id: string, directory: string, process: NodeProcess) {
    this.id = id;
    this.directory = directory;
    this.#process = process;
  }

  get url(): string {
    return this.#process.url;
  }

  get pid(): number {
    return this.#process.pid;
  }

  get isRunning(): boolean {
    return this.#process.isRunning;
  }

  start(): Promise<number> {
    return this.#process.start();
  }

  kill(): Promise<void> {
    return this.#process.kill();
  }

  terminate(): Promise<number | null> {
    return this.#process.terminate();
  }

  async standing(): Promise<NodeReport | undefined> {
    const text = await asked(`${this.url}/status`);
    if (text === undefined) return undefined;
    const { position, group } = JSON.parse(text) as {
      readonly position: { readonly index: number };
      readonly group: { readonly term: number; readonly leader_id?: string };
    };
    return { leader: group.leader_id ?? '', term: group.term, index: position.index };
  }

  async fsyncs(): Promise<number> {
    const { log } = JSON.parse((await asked(`${this.url}/status`)) ?? '') as {
      readonly log: { readonly totals: { readonly fsyncs: number } };
    };
    return log.totals.fsyncs;
  }

  transfer(): Promise<string | undefined> {
    return asked(`${this.url}/v1/raft/transfer`, {});
  }
}

export const quorate: Founding = (directory, settings) => founded(directory, settings, {});

/** With settings of its own. */
export function quorateWith(env: Readonly<Record<string, string>>, nodes = NODES): Founding {
  const anyPorts = Array.from({ length: nodes }, () => 0);
  return (directory, settings) => founded(directory, settings, env, anyPorts);
}

/** With this many voters. */
export function quorateOf(voters: number): Founding {
  return quorateWith({}, voters);
}

/** Each node keeps its HTTP port when it restarts, for clients that are given the addresses once. */
export const quorateOnFixedPorts: Founding = async (directory, settings) =>
  founded(directory, settings, {}, await freePorts(NODES));

/** One node that is asked for no more: it agrees with itself. */
export const quorateAlone: Founding = (directory, settings) =>
  Promise.resolve({ label: 'Quorate', members: [memberOf(directory, NODE_ID, settings, ALONE)] });

function memberOf(
  directory: string,
  id: string,
  { program, profile }: Settings,
  env: Readonly<Record<string, string>>,
): Member {
  const process = new NodeProcess({
    directory: join(directory, id),
    outputFile: join(directory, `${id}.log`),
    program,
    execArguments: profile === undefined ? [] : ['--cpu-prof', '--cpu-prof-dir', profile],
    env,
  });
  return new QuorateMember(id, join(directory, id), process);
}

async function founded(
  directory: string,
  settings: Settings,
  env: Readonly<Record<string, string>>,
  httpPorts: readonly number[] = Array.from({ length: NODES }, () => 0),
): Promise<Cluster> {
  const ports = await allocatePorts(0, httpPorts.length);
  const peers = ports.map((port, at) => `node-${at + 1}@127.0.0.1:1:${port}`).join(',');
  const members = ports.map((port, at) => {
    const id = `node-${at + 1}`;
    return memberOf(directory, id, settings, {
      QUORATE_P2P_PORT: String(httpPorts[at]),
      ...env,
      QUORATE_NODE_ID: id,
      QUORATE_PEERS: peers,
      QUORATE_RAFT_PORT: String(port),
    });
  });
  return { label: 'Quorate', members };
}
