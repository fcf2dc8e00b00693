/**
 * `quorate start` runs one node in this process, until a signal or a fatal error ends it. The numbers are exit codes.
 *
 * ```
 *  configuration ─▶ starting ─▶ serving ── SIGTERM, SIGINT ──▶ stopping ─▶ 0
 *        │ 78          │ 74, 78     └───── error ────────────▶ 70, 74
 *                      ▲                       │
 *                      └───────────────────────┘ one restart, if the store is damaged and the cluster can do without it
 * ```
 */
import { type Logger, pino } from 'pino';
import { prettyFactory } from 'pino-pretty';
import { envValue } from '../../config/env-value.ts';
import { SET_QUEUE_LIMITS } from '../../config/settings.ts';
import type { IgnoredVariables } from '../../config/legacy-variables.ts';
import { TlsFileError } from '../../config/tls-files.ts';
import type { Config } from '../../config/config.ts';
import { readNodeFile } from '../../log/store/node-file.ts';
import { readDamageMark } from '../../log/recovery/quarantine.ts';
import { type LogErrorCode, toLogError, LogError } from '../../log/format/log-error.ts';
import type { Node, NodeEnd } from '../../node/node.ts';
import { startWithRepair } from '../../node/self-repair.ts';
import { EtcdError } from '../../protocols/etcd/etcd-store.ts';
import { type ConfigOptions, readConfig, formatConfigErrors } from './config.ts';
import { CommandError, EXIT, type Exit } from '../terminal/exit.ts';
import { boundHeapGrowth } from './v8-tuning.ts';
import type { Invocation, Screen } from '../terminal/screen.ts';
import { isNodeRunning } from '../terminal/node-liveness.ts';
import { LogOutput } from './log-output.ts';
import { printWelcome } from './welcome.ts';

export async function start(invocation: Invocation, options: ConfigOptions): Promise<Exit> {
  boundHeapGrowth();
  const loaded = await readConfig(invocation, options);
  if (loaded.kind === 'faults')
    throw new CommandError(
      EXIT.configuration,
      formatConfigErrors(loaded.faults, invocation).join('\n'),
    );
  const { config } = loaded;
  const logger = loggerFor(invocation.screen, config);
  const release = invocation.screen.ignoreClosedStdout();
  const signal = listenForSignal(logger);
  try {
    await assertNotInUse(config.dataDir);
    warnOfQueueLimits(config, logger);
    warnOfUnreadFlags(loaded.ignored, logger);
    warnOfQuotedSecret(config, logger);
    const end = await runWithRestart({ config, logger, invocation, signal });
    if (end.kind === 'fault') throw fatalError(end.fault);
    return EXIT.fine;
  } finally {
    signal.release();
    release();
  }
}

/** Creates a logger that pretty-prints on a terminal and writes JSON otherwise. */
function loggerFor(screen: Screen, { logLevel: level, nodeId }: Config): Logger {
  const form = screen.isTerminal
    ? { form: prettyFactory({ ignore: 'pid,hostname,node_id', colorize: screen.hasColours }) }
    : {};
  return pino({ level, base: { node_id: nodeId } }, new LogOutput(screen.stdout, form));
}

interface RunContext {
  readonly config: Config;
  readonly logger: Logger;
  readonly invocation: Invocation;
  readonly signal: SignalListener;
}

/**
 * Runs the node, and restarts it once without its store if it exits with a damage marker. A second failure has another
 * cause, such as the build, and needs an operator.
 */
async function runWithRestart(living: RunContext): Promise<NodeEnd> {
  const end = await runOnce(living);
  if (end.kind !== 'fault' || living.signal.wasHeard()) return end;
  if ((await readDamageMark(living.config.dataDir)) === undefined) return end;
  living.logger.error({ err: end.fault }, 'restarting_after_damage');
  return runOnce(living);
}

async function runOnce(living: RunContext): Promise<NodeEnd> {
  const node = await startOrThrow(living.config, living.logger);
  printWelcome(living, node).catch((err: unknown) => living.logger.warn({ err }, 'welcome_failed'));
  return waitForEnd(node, living.signal);
}

async function startOrThrow(config: Config, logger: Logger): Promise<Node> {
  try {
    return await startWithRepair(config, logger);
  } catch (error) {
    throw error instanceof EtcdError ? etcdError(error) : startError(error, config);
  }
}

/** A service manager restarts the node after any exit code but that of a wrong configuration. */
function etcdError({ kind, message }: EtcdError): CommandError {
  return new CommandError(kind === 'denied' ? EXIT.configuration : EXIT.unreachable, message);
}

const EXIT_BY_LOG_ERROR: Readonly<Record<LogErrorCode, Exit>> = {
  damaged: EXIT.disk,
  'in-use': EXIT.disk,
  'newer-format': EXIT.configuration,
  'foreign-store': EXIT.configuration,
  'no-space': EXIT.disk,
  'read-only': EXIT.disk,
  closed: EXIT.internal,
  io: EXIT.disk,
};

/**
 * Waits for the node to end, and stops it on a signal, including one received during startup. If stopping fails,
 * returns that error, because `node.ended` may then never settle.
 */
async function waitForEnd(node: Node, { heard, wasHeard }: SignalListener): Promise<NodeEnd> {
  try {
    // A callback on the signal promise must not retain the node, because a restart may replace the node.
    await Promise.race([node.ended, heard]);
    if (wasHeard()) await node.stop();
    return await node.ended;
  } catch (error) {
    return { kind: 'fault', fault: error as Error };
  }
}

/** Wraps a fatal error of a running node in a CommandError. */
function fatalError(fault: Error): CommandError {
  const exit = fault instanceof LogError ? EXIT_BY_LOG_ERROR[fault.code] : EXIT.internal;
  return new CommandError(exit, `the node ended: ${fault.message}`);
}

/**
 * Converts a startup error to a CommandError whose exit code reflects the cause: the configuration, the data directory
 * or a bug.
 */
function startError(error: unknown, config: Config): CommandError {
  const { syscall, message } = error as NodeJS.ErrnoException;
  if (error instanceof TlsFileError) return new CommandError(EXIT.configuration, message);
  if (syscall === 'listen') return listenError(error as ListenFailure, config);
  return syscall === 'getaddrinfo'
    ? resolveError(message)
    : otherStartError(error as Error, config);
}

function resolveError(message: string): CommandError {
  return new CommandError(
    EXIT.configuration,
    `the host to listen on cannot be resolved (${message}); correct HOST, RAFT_HOST or SWIM_HOST, or write an address`,
  );
}

function otherStartError(error: Error, config: Config): CommandError {
  if (isStorageError(error)) return storeStartError(toLogError(error), config);
  return new CommandError(EXIT.internal, `the node did not start: ${error.message}`);
}

/** Reports whether the error comes from the log or from a file system call. */
function isStorageError(error: unknown): boolean {
  return error instanceof LogError || (error instanceof Error && 'syscall' in error);
}

/** Messages for the error codes of `listen`. */
const LISTENING: Readonly<Record<string, string>> = {
  EADDRINUSE: 'is taken by another process',
  EACCES: 'needs rights this user does not have',
  EADDRNOTAVAIL: 'is not an address of this machine',
};

interface ListenFailure {
  readonly code: string;
  readonly address: string;
  readonly port: number;
}

function listenError({ code, address, port }: ListenFailure, config: Config): CommandError {
  const reason = LISTENING[code] ?? `cannot be listened on (${code})`;
  const advice = port === config.port ? ADVICE.http : ADVICE.raft;
  return new CommandError(EXIT.configuration, `${address}:${port} ${reason}; ${advice}`);
}

const ADVICE = {
  http: 'choose another port with --p2p-port (0 lets the system choose) or another --host',
  raft: 'choose another port for other nodes with --raft-port or another --raft-host',
};

function storeStartError(fault: LogError, { dataDir }: Config): CommandError {
  return new CommandError(EXIT_BY_LOG_ERROR[fault.code], `${dataDir}: ${fault.message}`);
}

/**
 * Throws if a running node uses the directory. Must run before the store is opened, because LevelDB rotates its info
 * log even if the directory is locked.
 */
async function assertNotInUse(dataDir: string): Promise<void> {
  const node = await readNodeFile(dataDir);
  if (node === undefined || !(await isNodeRunning(node))) return;
  throw new CommandError(
    EXIT.disk,
    `${dataDir} is in use by the node at ${node.url}; stop it first, or use another directory with --data-dir`,
  );
}

/** Warns that a cluster ignores the queue limit settings, because all nodes must decide with the same limits. */
function warnOfQueueLimits({ cluster, workQueue }: Config, logger: Logger): void {
  if (cluster === undefined || workQueue === undefined) return;
  logger.warn({ ...workQueue, set_them_by: SET_QUEUE_LIMITS }, 'work_queue_limits_not_in_force');
}

/** Logs one warning that lists all environment flags that have no effect. */
function warnOfUnreadFlags(flags: IgnoredVariables | undefined, logger: Logger): void {
  if (flags !== undefined) logger.warn({ ...flags, see: 'quorate config' }, 'flags_without_effect');
}

/**
 * Warns if the cluster secret contains quotes or a comment. systemd and shells strip them from an env file, so nodes
 * started that way would have a different secret and be rejected.
 */
function warnOfQuotedSecret({ cluster }: Config, logger: Logger): void {
  const secret = cluster?.secret;
  if (secret === undefined || envValue(secret) === secret) return;
  const problem =
    'CLUSTER_SECRET has quotes or a comment, which count as a part of it; write it the same way for every node';
  logger.warn({ problem }, 'cluster_secret_has_quotes');
}

interface SignalListener {
  /** Resolves at the first signal. */
  readonly heard: Promise<void>;
  readonly wasHeard: () => boolean;
  release(): void;
}

/**
 * Listens for SIGTERM and SIGINT. The first signal starts a graceful shutdown. After that, SIGTERM is tolerated because
 * supervisors may repeat it, and Ctrl-C ends the process immediately. Call this before starting the node, because PID 1
 * of a container receives only signals that it has a handler for.
 */
function listenForSignal(logger: Logger): SignalListener {
  let hear = (): void => undefined;
  let isHeard = false;
  const heard = new Promise<void>((resolve) => {
    hear = resolve;
  });
  const onSignal = (signal: NodeJS.Signals): void => {
    process.off('SIGINT', onSignal);
    logger.info({ signal }, 'stopping');
    isHeard = true;
    hear();
  };
  const release = (): void => {
    for (const signal of SIGNALS) process.off(signal, onSignal);
  };
  for (const signal of SIGNALS) process.on(signal, onSignal);
  return { heard, wasHeard: () => isHeard, release };
}

const SIGNALS = ['SIGTERM', 'SIGINT'] as const;
