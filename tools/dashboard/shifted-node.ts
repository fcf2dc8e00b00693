/** A real node whose clock begins in the past, and is moved forward until it is right. */
import { once } from 'node:events';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { NodeProcess } from '../../test/support/processes/node-process.ts';

const CLOCK = pathToFileURL(join(import.meta.dirname, 'shifted-clock.mjs')).href;

export interface ShiftedNode {
  readonly url: string;
  /** Moves the clock forward to a time, but never beyond the present. */
  advance(time: number): Promise<void>;
  stop(): Promise<void>;
}

export async function startShiftedNode(directory: string, behindMs: number): Promise<ShiftedNode> {
  const node = new NodeProcess({
    directory,
    flags: ['--import', CLOCK],
    env: { CLOCK_BEHIND_MS: String(behindMs) },
    // Heartbeats would be most of the requests, so they are made rare.
    settings: { P2P_HEARTBEAT_INTERVAL: '2m', PEER_TIMEOUT: '5m' },
    hasIpc: true,
  });
  process.once('exit', () => node.signal('SIGKILL'));
  await node.start();
  const { child, url } = node;
  return {
    url,
    advance: async (time) => {
      child.send(time);
      await once(child, 'message');
    },
    stop: async () => {
      if (child.connected) child.disconnect();
      await node.stop();
    },
  };
}
