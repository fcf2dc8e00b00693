/** A real node whose clock begins in the past, and is moved forward until it is right. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { until } from '../../test/support/condition.ts';

const MAIN = join(import.meta.dirname, '../../dist/cli/main.js');
const CLOCK = pathToFileURL(join(import.meta.dirname, 'shifted-clock.mjs')).href;
const LISTENING = /"url":"(http:[^"]+)","msg":"listening"/;

export interface ShiftedNode {
  readonly url: string;
  /** Moves the clock forward to a time, but never beyond the present. */
  advance(time: number): Promise<void>;
  stop(): Promise<void>;
}

export async function startShiftedNode(directory: string, behindMs: number): Promise<ShiftedNode> {
  const env = {
    PATH: process.env['PATH'],
    CLOCK_BEHIND_MS: String(behindMs),
    QUORATE_DATA_DIR: directory,
    QUORATE_NODE_ID: 'node-1',
    QUORATE_P2P_PORT: '0',
    // Heartbeats are most of the requests, so they are rare.
    QUORATE_P2P_HEARTBEAT_INTERVAL: '2m',
    QUORATE_PEER_TIMEOUT: '5m',
  };
  const child = spawn(process.execPath, ['--import', CLOCK, MAIN, 'start'], {
    env,
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
  });
  const closed = once(child, 'exit');
  process.once('exit', () => child.kill('SIGKILL'));
  return {
    url: await addressOf(child),
    advance: async (time) => {
      child.send(time);
      await once(child, 'message');
    },
    stop: async () => {
      if (child.connected) child.disconnect();
      child.kill('SIGTERM');
      await closed;
    },
  };
}

function addressOf(child: ChildProcess): Promise<string> {
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream?.on('data', (text: Buffer) => (output = (output + String(text)).slice(-65_536)));
  return until('the node listens', () => {
    if (child.exitCode !== null) throw new Error(`the node has ended:\n${output}`);
    return LISTENING.exec(output)?.[1];
  });
}
