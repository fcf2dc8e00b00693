/** `quorate worker` claims items and runs a command for each, until it is stopped. */
import { constants } from 'node:fs';
import { access } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import {
  type Client,
  connect,
  type WorkEvent,
  type WorkFilter,
  type WorkHandler,
  type WorkOptions,
} from '../../client/client.ts';
import { realClock } from '../../base/real-clock.ts';
import { CommandError, EXIT, type Exit } from '../terminal/exit.ts';
import type { ConnectionFlags } from '../terminal/declare.ts';
import type { Invocation, Screen } from '../terminal/screen.ts';
import { readAddress, readToken } from '../terminal/node-address.ts';
import { escapeControls } from '../terminal/text.ts';
import { registrationOf } from './agent.ts';
import { wrapClientError } from './client-error.ts';
import { type GossipFlags, GossipRunner } from './gossip-runner.ts';
import { runItem } from './item-process.ts';
import { HeartbeatLoop } from './heartbeat-loop.ts';
import { acquireResources, type ResourceFlags, type Resources } from './resources.ts';
import { onTerminate } from './signals.ts';

export interface WorkerOptions extends ConnectionFlags, GossipFlags, ResourceFlags {
  readonly as?: string;
  readonly queue?: string[];
  readonly type?: string[];
  readonly capabilities?: string[];
  readonly slots: number;
  /** `lease`, `drain` and `grace` are in seconds. */
  readonly lease: number;
  readonly drain: number;
  readonly grace: number;
}

export async function startWorker(
  { screen, env }: Invocation,
  options: WorkerOptions,
  words: readonly string[],
): Promise<Exit> {
  const { url, token, grace } = options;
  await checkCommand(words, env);
  const client = connect(url.map(readAddress), {
    token: readToken(token),
    environment: { onTerminate },
  });
  const { stdout, stderr } = screen;
  const tell = (line: string): void => screen.printStderr(line);
  const resources = await acquireResources({ flags: options, env, tell });
  const { variablesFor } = resources;
  const command = { words, env, variablesFor, graceMs: grace * 1000, stdout, stderr };
  const ended = screen.ignoreClosedStdout();
  const reporting = startHeartbeats(client, screen, options, resources);
  try {
    const run: WorkHandler = (item, context) => runItem(command, item, context);
    const { process } = reporting;
    await client.work(filterOf(options, resources), run, {
      ...workOptions(options, screen),
      process,
    });
    return EXIT.fine;
  } catch (error) {
    throw wrapClientError(error);
  } finally {
    await reporting.stop();
    await resources.release();
    ended();
  }
}

interface HeartbeatHandle extends Pick<WorkOptions, 'process'> {
  /** Stops the heartbeats, and reports that the worker is leaving. */
  readonly stop: () => Promise<void>;
}

/** Starts the heartbeats. Their errors are never fatal, so the worker keeps processing items if heartbeats fail. */
function startHeartbeats(
  client: Client,
  screen: Screen,
  options: WorkerOptions,
  { machine, registration }: Resources,
): HeartbeatHandle {
  const stop = new AbortController();
  const { queue: queues = ['default'], type: work_types = null, capabilities = [] } = options;
  const node = {
    ...registrationOf(machine, { role: ['worker'], ...withoutResources(options), ...registration }),
    worker: { queues, work_types, capabilities },
  };
  const tell = (line: string): void => screen.printStderr(line);
  const reporting = new HeartbeatLoop({
    client,
    clock: realClock,
    machine,
    node,
    gossiping: new GossipRunner({
      ...options,
      node_id: node.node_id,
      urls: options.url.map(readAddress),
      tell,
    }),
    tell,
    isFatal: () => false,
  });
  const ended = reporting.run(stop.signal).catch((error: unknown) => tell(String(error)));
  return {
    process: () => reporting.process(),
    stop: () => {
      stop.abort();
      return ended;
    },
  };
}

function withoutResources({
  gpu: _gpu,
  cpus: _cpus,
  memory: _memory,
  ...others
}: WorkerOptions): Omit<WorkerOptions, keyof ResourceFlags> {
  return others;
}

function workOptions({ as, slots, lease, drain }: WorkerOptions, screen: Screen): WorkOptions {
  return {
    node_id: as,
    slots,
    lease_seconds: lease,
    drainMs: drain * 1000,
    onEvent: (event) => screen.printStderr(lineOf(event)),
  };
}

/** Formats a worker event, such as `w1 failed: exit code 1`. */
function lineOf({ kind, work_id = 'quorate', detail = '' }: WorkEvent): string {
  const line = `${work_id} ${kind}`;
  return detail === '' ? line : `${line}: ${escapeControls(detail)}`;
}

function filterOf({ queue, type, capabilities }: WorkerOptions, { filter }: Resources): WorkFilter {
  return { queues: queue, work_types: type, capabilities, ...filter };
}

/**
 * Checks that the program is executable, because otherwise every claimed item would fail.
 * @throws CommandError if it is not.
 */
async function checkCommand(words: readonly string[], env: NodeJS.ProcessEnv): Promise<void> {
  const program = String(words[0]);
  try {
    await Promise.any(candidatePaths(program, env).map((place) => access(place, constants.X_OK)));
  } catch {
    throw new CommandError(
      EXIT.usage,
      `there is no program "${program}" that can be run; check PATH, or give the path of an executable file`,
    );
  }
}

function candidatePaths(program: string, { PATH = '' }: NodeJS.ProcessEnv): readonly string[] {
  if (program.includes('/')) return [program];
  return PATH.split(delimiter).map((folder) => join(folder, program));
}
