/** `quorate worker` claims items and runs a command for each, until it is stopped. */
import { constants } from 'node:fs';
import { access } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';
import {
  type Client,
  connect,
  type WorkEvent,
  type WorkFilter,
  type WorkHandler,
  type WorkOptions,
  WorkStopped,
} from '../client/client.ts';
import { realClock } from '../base/real-clock.ts';
import { fetchForHeartbeats } from '../cli/terminal/direct-fetch.ts';
import { CommandError, EXIT, type Exit } from '../cli/terminal/exit.ts';
import type { ConnectionFlags } from '../cli/terminal/declare.ts';
import type { Invocation } from '../cli/terminal/screen.ts';
import { readAddress, readToken } from '../cli/terminal/node-address.ts';
import { escapeControls } from '../base/terminal-text.ts';
import { registrationOf } from './agent.ts';
import { wrapClientError } from '../cli/worker/client-error.ts';
import { type GossipFlags, GossipRunner } from './gossip-runner.ts';
import { type ItemCommand, runItem } from './processes/item-process.ts';
import { HeartbeatLoop } from './heartbeat-loop.ts';
import { OutputStore } from './output/output-store.ts';
import { killProcess } from './processes/process-family.ts';
import { Marker } from './processes/process-mark.ts';
import { openProcessTable, readOwnStart } from './processes/process-table.ts';
import { acquireResources, type ResourceFlags, type Resources } from './resources.ts';
import { Redactor, withoutNodeSecrets } from './output/secrets.ts';
import { onTerminateOrHangUp } from './processes/signals.ts';
import { outputFolder, resultsFolder, stateFolder } from './state-folder.ts';
import { Watchdog } from './processes/watchdog.ts';
import { openOutput, type WorkerOutput } from './processes/worker-output.ts';

export interface WorkerOptions extends ConnectionFlags, GossipFlags, ResourceFlags {
  readonly as?: string;
  readonly queue?: string[];
  readonly type?: string[];
  readonly capabilities?: string[];
  readonly slots: number;
  /** `lease`, `drain`, `grace` and `outputAge` are in seconds. */
  readonly lease?: number;
  readonly drain: number;
  readonly grace: number;
  readonly stateDir?: string;
  readonly outputAge: number;
  /** In bytes. */
  readonly outputLimit: number;
  readonly outputTotal: number;
}

type Tell = WorkerOutput['tell'];

interface WorkerSetup {
  readonly words: readonly string[];
  readonly options: WorkerOptions;
  readonly env: NodeJS.ProcessEnv;
  readonly client: Client;
  readonly output: WorkerOutput;
}

export async function startWorker(
  { screen, env }: Invocation,
  options: WorkerOptions,
  words: readonly string[],
): Promise<Exit> {
  await checkCommand(words, env);
  const client = connect(options.url.map(readAddress), {
    token: readToken(options.token),
    environment: { onTerminate: onTerminateOrHangUp, fetch: fetchForHeartbeats },
  });
  const ended = screen.ignoreClosedStdout();
  const output = openOutput(screen, realClock);
  let resources: Resources | undefined;
  try {
    resources = await acquireResources({ flags: options, env, tell: output.tell });
    await work({ words, options, env, client, output }, resources);
    return EXIT.fine;
  } catch (error) {
    throw wrapClientError(error);
  } finally {
    await resources?.release();
    ended();
    await output.close();
  }
}

async function work(setup: WorkerSetup, resources: Resources): Promise<void> {
  const { options, client, output } = setup;
  const command = await prepareCommand(setup, resources);
  const heartbeats = startHeartbeats(client, output.tell, options, resources);
  const store = openStore(setup, heartbeats.name);
  const run: WorkHandler = async (item, context) => {
    // The claim may have been waiting since before the name was refused.
    if (heartbeats.isNameRefused())
      throw new WorkStopped('draining', 'another machine has the name of this worker');
    return runItem({ ...command, store }, item, context);
  };
  try {
    await client.work(filterOf(options, resources), run, {
      ...workOptions(options, output.tell),
      resultsDir: resultsFolder(stateFolder(options.stateDir, setup.env), heartbeats.name),
      process: heartbeats.process,
      readOutput: (read, signal) => store.read(read, signal),
    });
  } finally {
    await command.watchdog.close();
    await heartbeats.stop();
    await store.close();
  }
}

function openStore({ options, env, output }: WorkerSetup, node_id: string): OutputStore {
  const store = new OutputStore({
    folder: outputFolder(stateFolder(options.stateDir, env), node_id),
    attemptBytes: options.outputLimit,
    totalBytes: options.outputTotal,
    ageMs: options.outputAge * 1000,
    slots: options.slots,
    clock: realClock,
    warn: (detail) => output.tell(lineOf({ kind: 'warning', detail })),
  });
  void store.keepSweeping();
  return store;
}

/** Starts the watchdog, and gathers what every item needs. */
async function prepareCommand(
  { words, options, env, output }: WorkerSetup,
  { variablesFor, holdFor }: Resources,
): Promise<Omit<ItemCommand, 'store'> & { readonly watchdog: Watchdog }> {
  const [clock, since, graceMs] = [realClock, readOwnStart(), options.grace * 1000];
  const marker = await Marker.probe();
  const { prefix } = marker;
  const watchdog = new Watchdog({ clock, prefix, graceMs, since, holdFor, tell: output.tell });
  await watchdog.start();
  return {
    words,
    env: withoutNodeSecrets(env),
    variablesFor,
    graceMs,
    temporaryFolders: [resolve(tmpdir()), stateFolder(options.stateDir, env)],
    output,
    redactor: new Redactor(env, options.token),
    host: { clock, list: openProcessTable(since), kill: killProcess },
    marker,
    watchdog,
  };
}

interface HeartbeatHandle extends Pick<WorkOptions, 'process'> {
  readonly name: string;
  readonly isNameRefused: () => boolean;
  /** Stops the heartbeats, and reports that the worker is leaving. */
  readonly stop: () => Promise<void>;
}

/** Starts the heartbeats. Their errors are never fatal, so the worker keeps processing items if heartbeats fail. */
function startHeartbeats(
  client: Client,
  tell: Tell,
  options: WorkerOptions,
  { machine, registration }: Resources,
): HeartbeatHandle {
  const stop = new AbortController();
  const { queue: queues = ['default'], type: work_types = null, capabilities = [] } = options;
  const node = {
    ...registrationOf(machine, { role: ['worker'], ...withoutResources(options), ...registration }),
    worker: { queues, work_types, capabilities },
  };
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
    name: node.node_id,
    isNameRefused: () => reporting.isNameRefused,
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

function workOptions({ as, slots, lease, drain }: WorkerOptions, tell: Tell): WorkOptions {
  return {
    node_id: as,
    slots,
    lease_seconds: lease,
    drainMs: drain * 1000,
    onEvent: (event) => tell(lineOf(event)),
  };
}

/** Formats a worker event, such as `w1 failed: exit code 1`. The middle of an error was already printed as output. */
function lineOf({ kind, work_id = 'quorate', detail = '' }: WorkEvent): string {
  const line = `${work_id} ${kind}`;
  const [first, ...others] = detail.split('\n') as [string, ...string[]];
  const parts = kind === 'failed' ? [first, ...others.slice(-1)] : [detail];
  return [line, ...parts.filter(Boolean).map(escapeControls)].join(': ');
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
