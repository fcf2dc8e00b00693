/** `quorate supervise` connects the supervisor to a real process, its `/health` route and this process's signals. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { realClock } from '../../base/real-clock.ts';
import type { Milliseconds } from '../../base/time.ts';
import { CommandError, EXIT, type Exit } from '../terminal/exit.ts';
import { readAddress } from '../terminal/node-address.ts';
import type { Invocation } from '../terminal/screen.ts';
import { type ConfigOptions, formatConfigErrors, readConfig } from './config.ts';
import { get, ownUrl } from './probe.ts';
import { describeEnd, keepRunning, type ProcessEnd, type SupervisedProcess } from './supervisor.ts';

/** The time that a node gets to write what is left, after its STOP_TIMEOUT. */
const FLUSH_MS: Milliseconds = 10_000;
const STOP_MS_DEFAULT: Milliseconds = 20_000;
const SIGNALS = ['SIGTERM', 'SIGINT', 'SIGHUP'] as const;

export interface SuperviseOptions {
  readonly words: readonly string[];
  /** The settings among the words, or undefined if the command is not `quorate start`. */
  readonly settings: ConfigOptions | undefined;
  readonly url?: string;
  /** In seconds. */
  readonly grace: number;
  readonly interval: number;
}

export async function supervise(invocation: Invocation, options: SuperviseOptions): Promise<Exit> {
  const { url, stopTimeout } = await targetOf(invocation, options);
  const stopping = new AbortController();
  const stop = (): void => stopping.abort();
  for (const signal of SIGNALS) process.on(signal, stop);
  try {
    const end = await keepRunning({
      launch: () => launch(options.words, invocation.env),
      probe: (timeout) => probe(url, timeout, stopping.signal),
      clock: realClock,
      interval: options.interval * 1000,
      grace: options.grace * 1000,
      stopTimeout,
      stop: stopping.signal,
      tell: (line) =>
        invocation.screen.printStderr(`${new Date().toISOString()} supervise: ${line}`),
    });
    return exitFor(end);
  } finally {
    stop();
    for (const signal of SIGNALS) process.off(signal, stop);
  }
}

function exitFor(end: ProcessEnd): Exit {
  if (end.code === 0 || end.signal === 'SIGTERM') return EXIT.fine;
  const exit = Object.values(EXIT).find((known) => known === end.code) ?? EXIT.finding;
  throw new CommandError(exit, `the node ${describeEnd(end)}, and is not started again`);
}

interface Target {
  readonly url: () => Promise<string>;
  readonly stopTimeout: Milliseconds;
}

/** The address is never guessed, because checks of a wrong one would restart a healthy node again and again. */
async function targetOf(
  invocation: Invocation,
  { url, settings }: SuperviseOptions,
): Promise<Target> {
  if (url !== undefined) {
    const address = readAddress(url);
    return { url: () => Promise.resolve(address), stopTimeout: STOP_MS_DEFAULT };
  }
  if (settings === undefined)
    throw new CommandError(
      EXIT.usage,
      'the command is not `quorate start`, so the address of its node is not known; name it with --url',
    );
  const loaded = await readConfig(invocation, settings);
  if (loaded.kind === 'faults')
    throw new CommandError(
      EXIT.configuration,
      formatConfigErrors(loaded.faults, invocation).join('\n'),
    );
  const { config } = loaded;
  return { url: () => ownUrl(config), stopTimeout: config.stopTimeoutMs + FLUSH_MS };
}

/** Starts the command in a process group of its own, so that signals also reach a node behind a wrapper. */
async function launch(
  [program = '', ...words]: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<SupervisedProcess> {
  const child = spawn(program, words, {
    env,
    detached: true,
    stdio: ['ignore', 'inherit', 'inherit'],
  });
  await once(child, 'spawn').catch(({ message }: Error) => {
    throw new CommandError(EXIT.usage, `${program} cannot be started (${message}); check its path`);
  });
  const pid = Number(child.pid);
  return {
    pid,
    ended: new Promise((resolve) =>
      child.once('exit', (code, signal) => resolve({ code, signal })),
    ),
    signal: (signal) => signalGroup(pid, signal),
  };
}

function signalGroup(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(-pid, signal);
  } catch {
    // Every process of the group has exited.
  }
}

async function probe(
  url: Target['url'],
  timeout: Milliseconds,
  stop: AbortSignal,
): Promise<string | undefined> {
  const request = new AbortController();
  const abort = (): void => request.abort();
  const cancel = realClock.after(timeout, abort);
  stop.addEventListener('abort', abort);
  try {
    const { status } = await get(new URL(`${await url()}/health`), request.signal);
    return status === 200 ? undefined : `it answers ${String(status)}`;
  } catch (error) {
    return request.signal.aborted
      ? `no answer within ${timeout / 1000} s`
      : (error as Error).message;
  } finally {
    cancel();
    stop.removeEventListener('abort', abort);
  }
}
