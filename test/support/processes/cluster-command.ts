/** `quorate cluster`, which runs several nodes on one machine, as a process. It ends with its test. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { until, within } from '../condition.ts';

const MAIN = join(import.meta.dirname, '../../../dist/cli/main.js');

/** A node as the command lists it. */
export interface Row {
  readonly node_id: string;
  readonly url: string;
  readonly role: string;
  readonly pid: number;
}

export class ClusterCommand {
  readonly child: ChildProcess;
  readonly #ended: Promise<readonly [number | null]>;
  out = '';
  err = '';

  constructor(...words: readonly string[]) {
    const env = { PATH: process.env['PATH'] };
    const ports = ['--port', '0', '--raft-port', '0'];
    this.child = spawn(process.execPath, [MAIN, 'cluster', ...ports, ...words], {
      env,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.child.stdout?.setEncoding('utf8').on('data', (text: string) => (this.out += text));
    this.child.stderr?.setEncoding('utf8').on('data', (text: string) => (this.err += text));
    this.#ended = once(this.child, 'close') as Promise<[number | null]>;
    onTestFinished(async () => {
      this.child.kill('SIGTERM');
      await this.#ended;
    });
  }

  async ended(): Promise<number | null> {
    const [code] = await within('the command ends', this.#ended);
    return code;
  }

  rows(): Promise<readonly Row[]> {
    return until('the cluster is ready', () => {
      if (this.child.exitCode !== null)
        throw new Error(`ended with ${this.child.exitCode}: ${this.err}`);
      return /^\}$/m.test(this.out) && (JSON.parse(this.out) as { nodes: readonly Row[] }).nodes;
    });
  }
}

export function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
