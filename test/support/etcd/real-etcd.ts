/** A real etcd on loopback ports, which ends with its test. The programs `etcd` and `etcdctl` come from PATH. */
import { execFile } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { onTestFinished } from 'vitest';
import { until } from '../condition.ts';
import { ChildUnderTest } from '../faults/processes.ts';
import { memoryFolder } from '../folder.ts';
import { freePorts } from '../processes/free-ports.ts';

export interface EtcdOptions {
  readonly members?: number;
  /** Further flags of each member. */
  readonly flags?: readonly string[];
  /** PEM files. With them, clients need TLS and a certificate. `etcdctl` uses the certificate of the server. */
  readonly tls?: { readonly ca: string; readonly cert: string; readonly key: string };
}

export interface EtcdMember {
  readonly port: number;
  /** `host:port` for clients. */
  readonly endpoint: string;
  readonly metricsUrl: string;
  readonly process: ChildUnderTest;
  /** The flags that `etcd` and `etcdctl snapshot restore` share. */
  readonly identity: readonly string[];
  readonly directory: string;
}

/** Each member has consecutive ports for clients, peers and metrics. */
const PORTS = 3;
/** Elections take half of the default time. The shortest lease is then 1 s. */
const TIMING = ['--heartbeat-interval=50', '--election-timeout=500'];

export class RealEtcd {
  readonly members: readonly EtcdMember[];
  readonly #folder: string;
  readonly #options: EtcdOptions;

  private constructor(folder: string, ports: readonly number[], options: EtcdOptions) {
    this.#folder = folder;
    this.#options = options;
    const clientPorts = ports.filter((_, at) => at % PORTS === 0);
    const peers = clientPorts.map((port) => `http://127.0.0.1:${port + 1}`);
    this.members = clientPorts.map((port, at) => this.#plan(at, port, peers));
  }

  static async start(options: EtcdOptions = {}): Promise<RealEtcd> {
    const ports = await freePorts(PORTS * (options.members ?? 1));
    const etcd = new RealEtcd(await memoryFolder(), ports, options);
    onTestFinished(() => etcd.kill());
    await etcd.resume();
    return etcd;
  }

  /** The value for ETCD_ENDPOINTS. */
  get endpoints(): string {
    return this.members.map(({ endpoint }) => endpoint).join(',');
  }

  /** Starts the members that do not run, and waits for a leader. */
  async resume(): Promise<void> {
    const stopped = this.members.filter(({ process }) => !process.isRunning);
    await Promise.all(stopped.map(({ process }) => process.start()));
    await this.leader();
  }

  async kill(): Promise<void> {
    await Promise.all(this.members.map(({ process }) => process.kill()));
  }

  /** Runs `etcdctl` against the members that run, and returns its output. */
  ctl(...words: readonly string[]): Promise<string> {
    const running = this.members.filter(({ process }) => process.isRunning);
    return this.#ctlAt(running, words);
  }

  leader(): Promise<EtcdMember> {
    return until('etcd has a leader', async () => {
      const all = this.members.map((member) => readMetric(member, 'etcd_server_is_leader'));
      return this.members[(await Promise.all(all)).indexOf(1)];
    });
  }

  revision(): Promise<number> {
    return until('etcd shows its revision', async () =>
      readMetric(await this.leader(), 'etcd_debugging_mvcc_current_revision'),
    );
  }

  /** Discards all revisions but the newest. An election in etcd can fail the call, even after it was applied. */
  async compact(): Promise<void> {
    const revision = String(await this.revision());
    const isDone = ({ message }: Error): boolean => message.includes('has been compacted');
    await until('etcd is compacted', () =>
      this.ctl('compact', '--physical', revision).catch(isDone),
    );
  }

  /** Returns the file of a new snapshot. */
  async snapshot(): Promise<string> {
    const file = join(this.#folder, 'snapshot.db');
    await this.#ctlAt([await this.leader()], ['snapshot', 'save', file]);
    return file;
  }

  /** Replaces the data of all members with a snapshot, or with nothing. */
  async restore(snapshot: string | undefined): Promise<void> {
    await this.kill();
    for (const { directory, identity } of this.members) {
      await rm(directory, { recursive: true });
      if (snapshot !== undefined) await restoreInto(snapshot, identity);
    }
    await this.resume();
  }

  #plan(at: number, port: number, peers: readonly string[]): EtcdMember {
    const { tls, flags = [] } = this.#options;
    const directory = join(this.#folder, `etcd-${at}`);
    const identity = [
      `--name=etcd-${at}`,
      `--data-dir=${directory}`,
      `--initial-advertise-peer-urls=${peers[at]}`,
      `--initial-cluster=${peers.map((url, place) => `etcd-${place}=${url}`).join(',')}`,
    ];
    const url = `${tls ? 'https' : 'http'}://127.0.0.1:${port}`;
    const metricsUrl = `http://127.0.0.1:${port + 2}`;
    const listen = [
      `--listen-metrics-urls=${metricsUrl}`,
      `--listen-client-urls=${url}`,
      `--advertise-client-urls=${url}`,
    ];
    const secure = tls
      ? [`--cert-file=${tls.cert}`, `--key-file=${tls.key}`, `--trusted-ca-file=${tls.ca}`]
      : [];
    const words = [...identity, ...listen, `--listen-peer-urls=${peers[at]}`, ...secure, ...TIMING];
    const launch = { program: 'etcd', words: [...words, ...flags], outputFile: `${directory}.log` };
    const process = new ChildUnderTest(launch);
    return { port, endpoint: `127.0.0.1:${port}`, metricsUrl, process, identity, directory };
  }

  #ctlAt(members: readonly EtcdMember[], words: readonly string[]): Promise<string> {
    const { tls } = this.#options;
    const secure = tls ? [`--cacert=${tls.ca}`, `--cert=${tls.cert}`, `--key=${tls.key}`] : [];
    const endpoints = `--endpoints=${members.map(({ endpoint }) => endpoint).join(',')}`;
    return run('etcdctl', [
      endpoints,
      '--dial-timeout=30s',
      '--command-timeout=30s',
      ...secure,
      ...words,
    ]);
  }
}

/** Since etcd 3.6, only `etcdutl` restores. etcd 3.4 has no such program. */
function restoreInto(snapshot: string, identity: readonly string[]): Promise<string> {
  const words = ['snapshot', 'restore', snapshot, ...identity];
  return run('etcdutl', words).catch(() => run('etcdctl', words));
}

async function run(program: string, words: readonly string[]): Promise<string> {
  const env = { PATH: process.env['PATH'] };
  return (await promisify(execFile)(program, words, { env, timeout: 60_000 })).stdout;
}

/** Returns undefined if the member does not answer. */
async function readMetric({ metricsUrl }: EtcdMember, name: string): Promise<number | undefined> {
  const text = await fetch(`${metricsUrl}/metrics`, { signal: AbortSignal.timeout(2_000) })
    .then((response) => response.text())
    .catch(() => '');
  const [, value] = text.split(new RegExp(`^${name} (.+)$`, 'm'));
  return value === undefined ? undefined : Number(value);
}
