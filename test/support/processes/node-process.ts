/** Runs `quorate start` as a child process. Tests get their nodes from `fixtures.ts`, which also ends them. */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, fstatSync, openSync, readFileSync } from 'node:fs';
import { type Call, connect, QuorateError } from '../../../src/client/client.ts';
import { until, within } from '../condition.ts';
import { type Exit, untilFrozen } from '../faults/processes.ts';
import { PROGRAM } from './quorate-command.ts';

const START_MS_MAX = 180_000;
const RESPONSE_MS_MAX = 1_500;
const LISTENING_LOG = /"url":"(http:[^"]+)","msg":"listening"/g;
/** The welcome text is printed at every log level, and may be coloured. */
const LISTENING_TEXT = /listening at \S*?(http:\/\/[\w.]+:\d+)\S*,/g;

/** Settings without the prefix `QUORATE_`. An undefined value unsets a setting. */
export type NodeSettings = Readonly<Record<string, string | undefined>>;

export interface NodeOptions {
  readonly directory: string;
  readonly nodeId?: string;
  readonly settings?: NodeSettings;
  /** Other environment variables. */
  readonly env?: NodeJS.ProcessEnv;
  /** The `main.js` of another build. */
  readonly program?: string;
  /** A command that runs the node, such as a tracer or a supervisor. */
  readonly under?: readonly string[];
  /** Flags of Node.js. */
  readonly flags?: readonly string[];
  /** Arguments of `quorate start`. If given, they must configure the directory, the id and the port. */
  readonly args?: readonly string[];
  /** The URL for clients, if it is fixed. Default: the URL that the node prints. */
  readonly url?: string;
  /** Appends the output to this file, instead of keeping it in memory. */
  readonly outputFile?: string;
  readonly hasIpc?: boolean;
  /**
   * For demos and benchmarks. The node gets the caller's environment and the flags of the program's shebang, and logs
   * only warnings. It has its own process group, so Ctrl-C reaches only the caller. `start` waits until it is ready.
   */
  readonly isForTool?: boolean;
  readonly onLaunch?: (node: NodeProcess) => void;
  readonly onUnexpectedExit?: (message: string) => void;
}

export interface NodeResponse {
  readonly status: number;
  readonly body: Readonly<Record<string, unknown>>;
}

export class NodeProcess {
  readonly id: string;
  readonly directory: string;
  readonly options: NodeOptions;
  /** Suppresses `onUnexpectedExit` until the next launch. */
  isExitExpected = false;
  #child: ChildProcess | undefined;
  #exited: Promise<Exit> = Promise.resolve({ code: null, signal: null });
  #isRunning = false;
  #output = '';
  /** The size of the output file at the last launch. */
  #outputStart = 0;
  #url: string | undefined;

  constructor(options: NodeOptions) {
    this.id = options.nodeId ?? 'node-1';
    this.directory = options.directory;
    this.options = options;
  }

  /** Spawns the process, and does not wait for it. */
  launch(): this {
    const child = (this.#child = this.#spawn());
    this.#isRunning = true;
    this.isExitExpected = false;
    this.#output = '';
    for (const stream of [child.stdout, child.stderr])
      stream?.setEncoding('utf8').on('data', (text: string) => (this.#output += text));
    this.#exited = new Promise((resolve, reject) => {
      child.once('error', reject);
      // 'close' waits for the last output, but is not emitted once the parent has disconnected an IPC channel.
      child.once(this.options.hasIpc ? 'exit' : 'close', () => {
        const exit = { code: child.exitCode, signal: child.signalCode };
        this.#isRunning = false;
        resolve(exit);
        if (this.isExitExpected) return;
        this.options.onUnexpectedExit?.(
          `${this.id} ended by itself (${JSON.stringify(exit)}): ${this.output.slice(-600)}`,
        );
      });
    });
    this.#exited.catch(() => undefined);
    this.options.onLaunch?.(this);
    return this;
  }

  /** Launches the node unless it runs, and waits until it listens. Returns the time taken, in ms. */
  async start(): Promise<number> {
    const began = performance.now();
    if (!this.#isRunning) this.launch();
    await this.listening();
    if (this.options.isForTool) await this.ready();
    return performance.now() - began;
  }

  async listening(): Promise<void> {
    this.#url = await this.#until('listens', () => this.#findUrl());
  }

  async ready(): Promise<void> {
    const path = this.options.isForTool ? '/readyz?ignore=space' : '/readyz';
    await this.#until('is ready', async () => (await this.request(path))?.status === 200);
  }

  get child(): ChildProcess {
    if (this.#child === undefined) throw new Error(`${this.id} was not launched`);
    return this.#child;
  }

  get pid(): number {
    return this.child.pid!;
  }

  /** A node that reopens its store may move to another port. That is noticed only if the output is in memory. */
  get url(): string {
    const url = this.options.url ?? (this.options.outputFile ? this.#url : this.#findUrl());
    if (url === undefined) throw new Error(`${this.id} does not listen:\n${this.output}`);
    return url;
  }

  /** Both streams, since the last launch. */
  get output(): string {
    const { outputFile } = this.options;
    return outputFile ? readFileSync(outputFile).toString('utf8', this.#outputStart) : this.#output;
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** Sends one request, without retries. Returns undefined if no response arrives in time. */
  async request(
    path: string,
    method: Call['method'] = 'GET',
    body?: object,
    timeoutMs = body === undefined ? RESPONSE_MS_MAX : RESPONSE_MS_MAX * 2,
  ): Promise<NodeResponse | undefined> {
    const call = { method, path, ...(body && { body }), isKeyless: true } as const;
    try {
      const client = connect(this.url, { timeoutMs });
      return { status: 200, body: await client.request(call, { retry: false }) };
    } catch (error) {
      if (!(error instanceof QuorateError) || error.status === undefined) return undefined;
      return { status: error.status, body: error.problem };
    }
  }

  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }

  ended(): Promise<Exit> {
    return within(`${this.id} ends`, this.#exited);
  }

  kill(): Promise<Exit> {
    this.isExitExpected = true;
    this.signal('SIGKILL');
    return this.ended();
  }

  /** Sends SIGTERM. If the node does not end in time, kills it and rejects. */
  stop(): Promise<Exit> {
    this.isExitExpected = true;
    this.signal('SIGTERM');
    return this.ended().catch(async (error: unknown) => {
      await this.kill();
      throw error;
    });
  }

  /** Resolves when every thread has stopped, including those that were in a system call. Needs /proc. */
  async freeze(): Promise<void> {
    this.signal('SIGSTOP');
    await untilFrozen(this.pid);
  }

  thaw(): void {
    this.signal('SIGCONT');
  }

  #spawn(): ChildProcess {
    const { outputFile, hasIpc, isForTool } = this.options;
    const [command, ...words] = commandOf(this.options);
    const output = outputFile ? openSync(outputFile, 'a') : 'pipe';
    if (output !== 'pipe') this.#outputStart = fstatSync(output).size;
    const child = spawn(command!, words, {
      env: environmentOf(this),
      stdio: ['ignore', output, output, hasIpc ? 'ipc' : 'ignore'],
      detached: isForTool,
    });
    if (output !== 'pipe') closeSync(output);
    return child;
  }

  #findUrl(): string | undefined {
    const pattern = this.options.isForTool ? LISTENING_TEXT : LISTENING_LOG;
    return [...this.output.matchAll(pattern)].at(-1)?.[1];
  }

  /** Like `until`, but rejects as soon as the process ends. */
  #until<Value>(what: string, look: Parameters<typeof until<Value>>[1]): Promise<Value> {
    const lookWhileRunning = async () => {
      if (this.#isRunning) return look();
      throw new Error(`the node ended (${JSON.stringify(await this.#exited)}):\n${this.output}`);
    };
    return until<Value>(`${this.id} ${what}`, lookWhileRunning, START_MS_MAX);
  }
}

function commandOf(options: NodeOptions): readonly string[] {
  const { under = [], flags = [], program = PROGRAM, args = [] } = options;
  const shebang = options.isForTool ? readShebangFlags(program) : [];
  return [...under, process.execPath, ...shebang, ...flags, program, 'start', ...args];
}

function readShebangFlags(program: string): readonly string[] {
  return /^#!.*-S node (.+)/.exec(readFileSync(program, 'utf8'))?.[1]?.split(' ') ?? [];
}

function environmentOf({ id, directory, options }: NodeProcess): NodeJS.ProcessEnv {
  const { PATH, NODE_OPTIONS } = process.env;
  const identity = options.args ? {} : { DATA_DIR: directory, P2P_PORT: '0', NODE_ID: id };
  const settings = Object.entries({ ...identity, ...options.settings });
  return {
    ...(options.isForTool ? { ...process.env, QUORATE_LOG_LEVEL: 'warn' } : { PATH, NODE_OPTIONS }),
    ...options.env,
    ...Object.fromEntries(settings.map(([name, value]) => [`QUORATE_${name}`, value])),
  };
}
