/** The etcd of `quorate cluster --etcd`: one member on free loopback ports, with its data beside that of the nodes. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, open } from 'node:fs/promises';
import { join } from 'node:path';
import { CommandError, EXIT } from '../terminal/exit.ts';
import type { Invocation } from '../terminal/screen.ts';
import { shellQuote } from '../terminal/this-command.ts';
import { allocatePorts } from './ports.ts';

/** Time between SIGTERM and SIGKILL. */
const STOP_MS_MAX = 10_000;

const HOW_TO_INSTALL = `the program etcd is not on PATH; install version 3.4 or later:
  Debian, Ubuntu: sudo apt-get install etcd-server
  macOS:          brew install etcd
  others:         https://github.com/etcd-io/etcd/releases`;

export class LocalEtcd {
  /** `host:port` for clients. */
  readonly endpoint: string;
  readonly #child: ChildProcess;
  readonly #ended: Promise<unknown>;
  #isStopping = false;

  private constructor(endpoint: string, child: ChildProcess, onExit: (how: string) => void) {
    this.endpoint = endpoint;
    this.#child = child;
    this.#ended = once(child, 'exit').then(([code, signal]) => {
      process.off('SIGHUP', this.#hangUp);
      if (!this.#isStopping) onExit(signal ?? `exit code ${code}`);
    });
    process.once('SIGHUP', this.#hangUp);
  }

  /**
   * Resolves once the process exists. The nodes wait until it answers.
   *
   * @param taken ports that are meant for the nodes
   */
  static async launch(
    { screen, env }: Invocation,
    folder: string,
    taken: readonly number[],
  ): Promise<LocalEtcd> {
    const [client, peer] = (await allocatePorts(0, 2, taken)).map((port) => `127.0.0.1:${port}`);
    const words = etcdArgs(join(folder, 'etcd'), `http://${client}`, `http://${peer}`);
    const log = join(folder, 'etcd.log');
    await mkdir(folder, { recursive: true });
    const say = (text: string): void =>
      screen.printStderr(`${screen.paint('bold', 'etcd')} │ ${text}`);
    return new LocalEtcd(String(client), await spawnEtcd(words, log, env), (how) => {
      say(screen.paint('red', `ended unexpectedly (${how}); see ${log}`));
      say(`start it again: etcd ${words.map(shellQuote).join(' ')}`);
    });
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    this.#child.kill('SIGTERM');
    const late = setTimeout(() => this.#child.kill('SIGKILL'), STOP_MS_MAX);
    await this.#ended;
    clearTimeout(late);
  }

  /** A closed terminal does not reach etcd in its own session. The second signal ends this process as usual. */
  readonly #hangUp = (): void => {
    this.#child.kill('SIGTERM');
    process.kill(process.pid, 'SIGHUP');
  };
}

function etcdArgs(directory: string, client: string, peer: string): readonly string[] {
  const flags = {
    'data-dir': directory,
    'listen-client-urls': client,
    'advertise-client-urls': client,
    'listen-peer-urls': peer,
    'initial-advertise-peer-urls': peer,
    'initial-cluster': `default=${peer}`,
    'auto-compaction-retention': '5m',
  };
  return Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
}

/**
 * etcd runs in its own session, so that Ctrl-C does not stop it before the nodes. It does not inherit the environment,
 * because it reads every `ETCD_` variable as a flag.
 */
async function spawnEtcd(
  words: readonly string[],
  log: string,
  { PATH, ETCD_UNSUPPORTED_ARCH }: NodeJS.ProcessEnv,
): Promise<ChildProcess> {
  const output = await open(log, 'w');
  try {
    const child = spawn('etcd', words, {
      env: { PATH, ETCD_UNSUPPORTED_ARCH },
      detached: true,
      stdio: ['ignore', output.fd, output.fd],
    });
    await once(child, 'spawn');
    return child;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const why = code === 'ENOENT' ? HOW_TO_INSTALL : `etcd cannot be started: ${message}`;
    throw new CommandError(EXIT.configuration, why);
  } finally {
    void output.close();
  }
}
