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
import { unreadFlags } from '../../config/source-flags.ts';
import { TlsFault } from '../../config/tls-files.ts';
import type { Config } from '../../config/config.ts';
import { readNodeFile } from '../../log/store/node-file.ts';
import { damageIn } from '../../log/recovery/quarantine.ts';
import { type FaultCode, faultOf, LogFault } from '../../log/format/fault.ts';
import type { Node, NodeEnd } from '../../node/node.ts';
import { startRepairing } from '../../node/self-repair.ts';
import { type ConfigOptions, configured, faultLines } from './config.ts';
import { CommandFault, EXIT, type Exit } from '../terminal/exit.ts';
import { boundHeapGrowth } from './v8-tuning.ts';
import type { Invocation, Screen } from '../terminal/screen.ts';
import { isLiving } from '../terminal/living-node.ts';
import { LogOutput } from './log-output.ts';
import { welcome } from './welcome.ts';

export async function start(invocation: Invocation, options: ConfigOptions): Promise<Exit> {
  boundHeapGrowth();
  const loaded = await configured(invocation, options);
  if (loaded.kind === 'faults')
    throw new CommandFault(EXIT.configuration, faultLines(loaded.faults, invocation).join('\n'));
  const { config } = loaded;
  const logger = loggerFor(invocation.screen, config);
  const release = invocation.screen.outliveReader();
  const signal = listenForSignal(logger);
  try {
    await assertUnserved(config.dataDir);
    warnOfQueueLimits(config, logger);
    warnOfUnreadFlags(invocation, logger);
    warnOfQuotedSecret(config, logger);
    const end = await lives({ config, logger, invocation, signal });
    if (end.kind === 'fault') throw endedBy(end.fault);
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

interface Living {
  readonly config: Config;
  readonly logger: Logger;
  readonly invocation: Invocation;
  readonly signal: Signalled;
}

/**
 * Runs the node, and restarts it once without its store if it exits with a damage marker. A second failure has another
 * cause, such as the build, and needs an operator.
 */
async function lives(living: Living): Promise<NodeEnd> {
  const end = await life(living);
  if (end.kind !== 'fault' || living.signal.wasHeard()) return end;
  if ((await damageIn(living.config.dataDir)) === undefined) return end;
  living.logger.error({ err: end.fault }, 'restarting_after_damage');
  return life(living);
}

async function life(living: Living): Promise<NodeEnd> {
  const node = await started(living.config, living.logger);
  welcome(living, node).catch((err: unknown) => living.logger.warn({ err }, 'welcome_failed'));
  return endOf(node, living.signal);
}

async function started(config: Config, logger: Logger): Promise<Node> {
  try {
    return await startRepairing(config, logger);
  } catch (error) {
    throw refusedStart(error, config);
  }
}

const OF_LOG: Readonly<Record<FaultCode, Exit>> = {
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
async function endOf(node: Node, { heard, wasHeard }: Signalled): Promise<NodeEnd> {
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
function endedBy(fault: Error): CommandFault {
  const exit = fault instanceof LogFault ? OF_LOG[fault.code] : EXIT.internal;
  return new CommandFault(exit, `the node ended: ${fault.message}`);
}

/**
 * Converts a startup error to a CommandError whose exit code reflects the cause: the configuration, the data directory
 * or a bug.
 */
function refusedStart(error: unknown, config: Config): CommandFault {
  const { syscall, message } = error as NodeJS.ErrnoException;
  if (error instanceof TlsFault) return new CommandFault(EXIT.configuration, message);
  if (syscall === 'listen') return refusedAddress(error as RefusedAddress, config);
  return syscall === 'getaddrinfo' ? refusedName(message) : otherFault(error as Error, config);
}

function refusedName(message: string): CommandFault {
  return new CommandFault(
    EXIT.configuration,
    `the host to listen on cannot be resolved (${message}); correct HOST, RAFT_HOST or SWIM_HOST, or write an address`,
  );
}

function otherFault(error: Error, config: Config): CommandFault {
  if (isOfDirectory(error)) return refusedByLog(faultOf(error), config);
  return new CommandFault(EXIT.internal, `the node did not start: ${error.message}`);
}

/** Reports whether the error comes from the log or from a file system call. */
function isOfDirectory(error: unknown): boolean {
  return error instanceof LogFault || (error instanceof Error && 'syscall' in error);
}

/** Messages for the error codes of `listen`. */
const LISTENING: Readonly<Record<string, string>> = {
  EADDRINUSE: 'is taken by another process',
  EACCES: 'needs rights this user does not have',
  EADDRNOTAVAIL: 'is not an address of this machine',
};

interface RefusedAddress {
  readonly code: string;
  readonly address: string;
  readonly port: number;
}

function refusedAddress({ code, address, port }: RefusedAddress, config: Config): CommandFault {
  const reason = LISTENING[code] ?? `cannot be listened on (${code})`;
  const advice = port === config.port ? ADVICE.http : ADVICE.raft;
  return new CommandFault(EXIT.configuration, `${address}:${port} ${reason}; ${advice}`);
}

const ADVICE = {
  http: 'choose another port with --p2p-port (0 lets the system choose) or another --host',
  raft: 'choose another port for other nodes with --raft-port or another --raft-host',
};

function refusedByLog(fault: LogFault, { dataDir }: Config): CommandFault {
  return new CommandFault(OF_LOG[fault.code], `${dataDir}: ${fault.message}`);
}

/**
 * Throws if a running node uses the directory. Must run before the store is opened, because LevelDB rotates its info
 * log even if the directory is locked.
 */
async function assertUnserved(dataDir: string): Promise<void> {
  const node = await readNodeFile(dataDir);
  if (node === undefined || !(await isLiving(node))) return;
  throw new CommandFault(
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
function warnOfUnreadFlags({ env }: Invocation, logger: Logger): void {
  const flags = unreadFlags(env);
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

interface Signalled {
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
function listenForSignal(logger: Logger): Signalled {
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
