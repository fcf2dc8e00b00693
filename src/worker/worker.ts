/** `quorate worker` claims items and runs a command for each, until it is stopped. */
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import {
  type WorkEvent,
  type WorkFilter,
  type WorkHandler,
  type WorkOptions,
  WorkStopped,
} from '../client/client.ts';
import { escapeControls } from '../base/terminal-text.ts';
import { type GossipFlags, GossipRunner } from './gossip-runner.ts';
import { type ItemCommand, runItem } from './processes/item-process.ts';
import { HeartbeatLoop } from './heartbeat-loop.ts';
import { OutputStore } from './output/output-store.ts';
import { killProcess } from './processes/process-family.ts';
import { Marker } from './processes/process-mark.ts';
import { openProcessTable, readOwnStart } from './processes/process-table.ts';
import { registrationOf } from './registration.ts';
import { acquireResources, type ResourceFlags, type Resources } from './resources.ts';
import { Redactor, withoutNodeSecrets } from './output/secrets.ts';
import type { Runtime } from './runtime.ts';
import { outputFolder, resultsFolder, stateFolder } from './state-folder.ts';
import { Watchdog } from './processes/watchdog.ts';
import type { WorkerOutput } from './processes/worker-output.ts';

export interface WorkerOptions extends GossipFlags, ResourceFlags {
  /** The access token, which is redacted from the output of items. */
  readonly token?: string;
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

interface WorkerSetup extends Runtime<WorkerOutput> {
  /** The command to run for each item. */
  readonly words: readonly string[];
  readonly options: WorkerOptions;
}

/** Resolves when the client has been told to terminate, and all items have ended. */
export async function runWorker(setup: WorkerSetup): Promise<void> {
  const { options: flags, env, clock, terminal } = setup;
  const resources = await acquireResources({ flags, env, clock, tell: terminal.tell });
  try {
    await work(setup, resources);
  } finally {
    await resources.release();
  }
}

async function work(setup: WorkerSetup, resources: Resources): Promise<void> {
  const { options, client, terminal } = setup;
  const command = await prepareCommand(setup, resources);
  const heartbeats = startHeartbeats(setup, resources);
  const store = openStore(setup, heartbeats.name);
  const run: WorkHandler = async (item, context) => {
    // The claim may have been waiting since before the name was refused.
    if (heartbeats.isNameRefused())
      throw new WorkStopped('draining', 'another machine has the name of this worker');
    return runItem({ ...command, store }, item, context);
  };
  try {
    await client.work(filterOf(options, resources), run, {
      ...workOptions(options, terminal.tell),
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

function openStore({ options, env, clock, terminal }: WorkerSetup, node_id: string): OutputStore {
  const store = new OutputStore({
    folder: outputFolder(stateFolder(options.stateDir, env), node_id),
    attemptBytes: options.outputLimit,
    totalBytes: options.outputTotal,
    ageMs: options.outputAge * 1000,
    slots: options.slots,
    clock,
    warn: (detail) => terminal.tell(lineOf({ kind: 'warning', detail })),
  });
  void store.keepSweeping();
  return store;
}

/** Starts the watchdog, and gathers what every item needs. */
async function prepareCommand(
  { words, options, env, clock, terminal }: WorkerSetup,
  { variablesFor, holdFor }: Resources,
): Promise<Omit<ItemCommand, 'store'> & { readonly watchdog: Watchdog }> {
  const [since, graceMs] = [readOwnStart(), options.grace * 1000];
  const marker = await Marker.probe();
  const { prefix } = marker;
  const watchdog = new Watchdog({ clock, prefix, graceMs, since, holdFor, tell: terminal.tell });
  await watchdog.start();
  return {
    words,
    env: withoutNodeSecrets(env),
    variablesFor,
    graceMs,
    temporaryFolders: [resolve(tmpdir()), stateFolder(options.stateDir, env)],
    output: terminal,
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
  { client, urls, clock, terminal, options }: WorkerSetup,
  { machine, registration }: Resources,
): HeartbeatHandle {
  const { tell } = terminal;
  const stop = new AbortController();
  const { queue: queues = ['default'], type: work_types = null, capabilities = [] } = options;
  const node = {
    ...registrationOf(machine, { role: ['worker'], ...options, ...registration }),
    worker: { queues, work_types, capabilities },
  };
  const reporting = new HeartbeatLoop({
    client,
    clock,
    machine,
    node,
    gossiping: new GossipRunner({ ...options, node_id: node.node_id, urls, tell }),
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
