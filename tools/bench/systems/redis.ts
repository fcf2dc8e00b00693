/**
 * Runs Redis or Valkey for BullMQ, with an fsync before each reply. It is always one server, because Redis replicates
 * asynchronously.
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { allocatePorts } from '../../../src/cli/cluster/ports.ts';
import { until } from '../../../test/support/condition.ts';
import { ChildUnderTest, type Exit } from '../../../test/support/faults/processes.ts';
import type { ClusterFactory, Member, NodeReport } from './cluster.ts';

const PROGRAMS = ['redis-server', 'valkey-server'] as const;
const READY_MS_MAX = 60_000;

export class RedisIsMissing extends Error {
  constructor() {
    super(
      `there is no ${PROGRAMS.join(' or ')} to compare with; on Debian: apt-get install redis-server`,
    );
  }
}

interface Server {
  readonly program: string;
  readonly version: string;
}

function serverIn(program: string): Server | undefined {
  try {
    const text = execFileSync(program, ['--version'], { encoding: 'utf8' });
    const version = /v=(\S+)/.exec(text)?.[1] ?? '';
    return { program, version: `${program.replace('-server', '')} ${version}` };
  } catch {
    return undefined;
  }
}

/** @throws RedisIsMissing */
function server(): Server {
  for (const program of PROGRAMS) {
    const found = serverIn(program);
    if (found !== undefined) return found;
  }
  throw new RedisIsMissing();
}

/** @throws RedisIsMissing */
export function redisVersion(): string {
  return server().version;
}

class RedisMember implements Member {
  readonly id = 'redis';
  readonly directory: string;
  readonly url: string;
  readonly #child: ChildUnderTest;

  constructor(directory: string, port: number) {
    this.directory = directory;
    this.url = `redis://127.0.0.1:${port}`;
    this.#child = new ChildUnderTest({
      program: server().program,
      words: wordsOf(directory, port),
      outputFile: join(directory, 'redis.log'),
    });
  }

  get pid(): number {
    return this.#child.pid;
  }

  get isRunning(): boolean {
    return this.#child.isRunning;
  }

  async start(): Promise<void> {
    await this.#child.start();
    await until(
      `Redis answers at ${this.url}; see ${this.#child.outputFile}`,
      async () => (await this.status()) !== undefined,
      READY_MS_MAX,
    );
  }

  kill(): Promise<Exit> {
    return this.#child.kill();
  }

  stop(): Promise<Exit> {
    return this.#child.stop();
  }

  /** Reports the server as leader once it responds to PING. */
  async status(): Promise<NodeReport | undefined> {
    const client = new Redis(this.url, { lazyConnect: true, retryStrategy: () => null });
    client.on('error', () => undefined);
    try {
      await client.connect();
      await client.ping();
      return { leader: this.id, term: 0, index: 0 };
    } catch {
      return undefined;
    } finally {
      client.disconnect();
    }
  }

  /** Redis does not count its fsyncs. The report shows disk flushes instead. */
  fsyncs(): Promise<number> {
    return Promise.resolve(Number.NaN);
  }

  transfer(): Promise<never> {
    return Promise.reject(new Error('there is nobody to hand over to'));
  }
}

function wordsOf(directory: string, port: number): readonly string[] {
  const words = {
    port,
    bind: '127.0.0.1',
    dir: directory,
    appendonly: 'yes',
    appendfsync: 'always',
    // Disable snapshots, because the append-only file holds all data.
    save: '',
  };
  return Object.entries(words).flatMap(([name, value]) => [`--${name}`, String(value)]);
}

export const redis: ClusterFactory = async (directory) => {
  const [port = 0] = await allocatePorts(0, 1);
  return { label: 'Redis', members: [new RedisMember(directory, port)] };
};
