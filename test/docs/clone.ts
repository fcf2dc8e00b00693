/** This clone of the project, as the README finds it: without data, and with nodes that listen on free ports. */
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { PROJECT } from './blocks.ts';
import { Shell } from './shell.ts';

export async function clone(home: string): Promise<Shell> {
  const cluster = join(home, 'cluster');
  const tens = await freeTens();
  return new Shell({
    home,
    directory: PROJECT,
    env: {},
    translation: [
      `s#^npm start#QUORATE_P2P_PORT=${tens}0 QUORATE_DATA_DIR=${join(home, 'data')} &#`,
      String.raw`s#\b877([0-2])\b#${tens}\1#g`,
      String.raw`s#\./cluster\b#${cluster}#g`,
      `s#^quorate cluster#& --port ${tens}0 --raft-port 0 --dir ${cluster}#`,
    ],
  });
}

/** @returns 3234 where the ports 32340 to 32342 are free */
async function freeTens(): Promise<number> {
  // Above the ports of `free-ports.ts` and `quorate cluster`, below those of outgoing connections.
  const tens = randomInt(3_201, 3_276);
  const free = await Promise.all([0, 1, 2].map((last) => isFree(tens * 10 + last)));
  return free.every(Boolean) ? tens : freeTens();
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer().listen(port, '127.0.0.1');
  try {
    await once(server, 'listening');
  } catch {
    return false;
  }
  await once(server.close(), 'close');
  return true;
}
