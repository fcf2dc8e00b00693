/**
 * One node of a local cluster: a process of its own that runs `quorate start`, with its own directory and
 * ports, as it would on a machine of its own.
 *
 * ```
 *  launched ─▶ ready ── stop: SIGTERM, after a while SIGKILL ──▶ ended { code, signal }
 *     └────────────┴───────────── by itself ───────────────────▶
 * ```
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { extname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { connect, QuorateError } from '../../client/client.ts';
import { ownCommand, quoted } from '../terminal/this-command.ts';

/** Lines kept of what it said last. */
const LINES_MAX = 12;
/** A node that does not stop within this is ended. */
const STOP_MS_MAX = 30_000;
const ANSWER_MS_MAX = 2_000;

/** The `quorate` command: compiled, or as it was written. */
const PROGRAM = join(import.meta.dirname, '..', `main${extname(import.meta.filename)}`);

export interface LocalNodeOptions {
  readonly id: string;
  readonly directory: string;
  readonly port: number;
  readonly raftPort: number;
  /** As `PEERS` has it; the node leaves itself out. */
  readonly peers: string;
  readonly env: NodeJS.ProcessEnv;
  /** Holds the secret that is in `env` and in no settings of the user. */
  readonly secretFile?: string | undefined;
  readonly onLine: (line: string) => void;
}

export interface NodeEnding {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export class LocalNode {
  readonly id: string;
  readonly url: string;
  /** What a person would type to start it by hand. */
  readonly command: string;
  readonly ended: Promise<NodeEnding>;
  readonly #child: ChildProcess;
  readonly #lines: string[] = [];
  #ending: NodeEnding | undefined;

  private constructor(options: LocalNodeOptions, words: readonly string[], child: ChildProcess) {
    this.id = options.id;
    this.url = `http://127.0.0.1:${options.port}`;
    this.command = [...secretWords(options), ownCommand(options.env), ...words.map(quoted)].join(
      ' ',
    );
    this.#child = child;
    for (const stream of [child.stdout, child.stderr])
      if (stream !== null) this.#listen(stream, options.onLine);
    this.ended = once(child, 'close').then(([code, signal]) => this.#end({ code, signal }));
  }

  static launch(options: LocalNodeOptions): LocalNode {
    const words = startWords(options);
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

  /** How it ended, if it did. */
  get ending(): NodeEnding | undefined {
    return this.#ending;
  }

  get lastLines(): readonly string[] {
    return this.#lines;
  }

  /** What it answers to a GET; undefined where it does not, or not well. */
  async asked(path: string): Promise<Readonly<Record<string, unknown>> | undefined> {
    try {
      const client = connect(this.url, { timeoutMs: ANSWER_MS_MAX });
      return await client.request({ method: 'GET', path }, { retry: false });
    } catch {
      return undefined;
    }
  }

  /** Returns the node's reason for not being ready, or undefined if it is ready. */
  async unreadiness(query: Readonly<Record<string, string>> = {}): Promise<string | undefined> {
    try {
      const client = connect(this.url, { timeoutMs: ANSWER_MS_MAX });
      await client.request({ method: 'GET', path: '/readyz', query }, { retry: false });
      return undefined;
    } catch (error) {
      return error instanceof QuorateError ? error.message : 'it does not answer';
    }
  }

  /** Asks it to stop, and waits until it is gone. Idempotent. */
  async stop(): Promise<NodeEnding> {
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

  #end({ code, signal }: NodeEnding): NodeEnding {
    this.#ending = { code, signal };
    return this.#ending;
  }
}

/** Who starts the node by hand has to pass the secret, too. */
function secretWords({ secretFile }: LocalNodeOptions): readonly string[] {
  return secretFile === undefined ? [] : [`QUORATE_CLUSTER_SECRET="$(cat ${quoted(secretFile)})"`];
}

function startWords({ id, directory, port, raftPort, peers }: LocalNodeOptions): readonly string[] {
  const flags = {
    'node-id': id,
    'data-dir': directory,
    'p2p-port': port,
    'raft-port': raftPort,
    peers,
  };
  return [
    'start',
    ...Object.entries(flags).flatMap(([name, value]) => [`--${name}`, String(value)]),
  ];
}
