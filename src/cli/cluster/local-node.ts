/**
 * One node of a local cluster. It is a child process that runs `quorate start` with its own directory and ports, as it
 * would on a separate machine.
 *
 * ```
 *  launched ─▶ ready ── stop: SIGTERM, SIGKILL after a timeout ──▶ ended { code, signal }
 *     └──────────┴────────────── exits on its own ───────────────▶
 * ```
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { extname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { connect, QuorateError } from '../../client/client.ts';
import { WITHOUT_PROXY } from '../../client/connection/environment.ts';
import { ownCommand, shellQuote } from '../terminal/this-command.ts';

/** Number of recent output lines to keep. */
const LINES_MAX = 12;
/** Time between SIGTERM and SIGKILL. */
const STOP_MS_MAX = 30_000;
const REQUEST_TIMEOUT_MS = 2_000;

/** The entry file of the `quorate` command, either compiled or as source. */
const PROGRAM = join(import.meta.dirname, '..', `main${extname(import.meta.filename)}`);

export interface LocalNodeOptions {
  readonly id: string;
  readonly directory: string;
  readonly port: number;
  readonly raftPort: number;
  /** The peer list in the format of `PEERS`. The node ignores its own entry. */
  readonly peers: string;
  /** The address of the local etcd, if it orders the entries. */
  readonly etcd?: string | undefined;
  readonly env: NodeJS.ProcessEnv;
  /** The file with the generated cluster secret, which is in `env` but not in the user's settings. */
  readonly secretFile?: string | undefined;
  readonly onLine: (line: string) => void;
}

export interface NodeExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export class LocalNode {
  readonly id: string;
  readonly url: string;
  /** The shell command that starts this node manually. */
  readonly command: string;
  readonly ended: Promise<NodeExit>;
  readonly #child: ChildProcess;
  readonly #lines: string[] = [];
  #ending: NodeExit | undefined;

  private constructor(options: LocalNodeOptions, words: readonly string[], child: ChildProcess) {
    this.id = options.id;
    this.url = `http://127.0.0.1:${options.port}`;
    this.command = [...secretArgs(options), ownCommand(options.env), ...words.map(shellQuote)].join(
      ' ',
    );
    this.#child = child;
    for (const stream of [child.stdout, child.stderr])
      if (stream !== null) this.#listen(stream, options.onLine);
    this.ended = once(child, 'close').then(([code, signal]) => this.#end({ code, signal }));
  }

  static launch(options: LocalNodeOptions): LocalNode {
    const words = startArgs(options);
    const child = spawn(process.execPath, [...process.execArgv, PROGRAM, ...words], {
      env: options.env,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    return new LocalNode(options, words, child);
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  get isRunning(): boolean {
    return this.#ending === undefined;
  }

  /** The exit status, or undefined while the node runs. */
  get exitStatus(): NodeExit | undefined {
    return this.#ending;
  }

  get lastLines(): readonly string[] {
    return this.#lines;
  }

  /** Sends a GET request to the node. Returns the response body, or undefined on any error. */
  async tryGet(path: string): Promise<Readonly<Record<string, unknown>> | undefined> {
    try {
      const client = connect(this.url, { ...WITHOUT_PROXY, timeoutMs: REQUEST_TIMEOUT_MS });
      return await client.request({ method: 'GET', path }, { retry: false });
    } catch {
      return undefined;
    }
  }

  /** Returns the node's reason for not being ready, or undefined if it is ready. */
  async unreadiness(query: Readonly<Record<string, string>> = {}): Promise<string | undefined> {
    try {
      const client = connect(this.url, { ...WITHOUT_PROXY, timeoutMs: REQUEST_TIMEOUT_MS });
      await client.request({ method: 'GET', path: '/readyz', query }, { retry: false });
      return undefined;
    } catch (error) {
      return error instanceof QuorateError ? error.message : 'it does not answer';
    }
  }

  /** Sends SIGTERM, then SIGKILL after a timeout, and waits for the process to exit. Idempotent. */
  async stop(): Promise<NodeExit> {
    this.#child.kill('SIGTERM');
    const late = setTimeout(() => this.#child.kill('SIGKILL'), STOP_MS_MAX);
    const ending = await this.ended;
    clearTimeout(late);
    return ending;
  }

  #listen(stream: NodeJS.ReadableStream, onLine: (line: string) => void): void {
    createInterface({ input: stream }).on('line', (line) => {
      this.#lines.push(line);
      if (this.#lines.length > LINES_MAX) this.#lines.shift();
      onLine(line);
    });
  }

  #end({ code, signal }: NodeExit): NodeExit {
    this.#ending = { code, signal };
    return this.#ending;
  }
}

/** Returns the variable assignment that passes the secret when the node is started manually. */
function secretArgs({ secretFile }: LocalNodeOptions): readonly string[] {
  return secretFile === undefined
    ? []
    : [`QUORATE_CLUSTER_SECRET="$(cat ${shellQuote(secretFile)})"`];
}

function startArgs({
  id,
  directory,
  port,
  raftPort,
  peers,
  etcd,
}: LocalNodeOptions): readonly string[] {
  const flags = {
    'node-id': id,
    'data-dir': directory,
    'p2p-port': port,
    'raft-port': raftPort,
    peers,
    ...(etcd === undefined ? {} : { 'consensus-mode': 'etcd', 'etcd-endpoints': etcd }),
  };
  return [
    'start',
    ...Object.entries(flags).flatMap(([name, value]) => [`--${name}`, String(value)]),
  ];
}
