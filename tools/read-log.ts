/**
 * Reads the entries of a stopped node from its data directory. Opening the store rewrites some LevelDB files,
 * so use this only on disposable directories.
 */
import { randomUUID } from 'node:crypto';
import { decodeEntry, type Entry } from '../src/log/format/command.ts';
import type { GroupId } from '../src/log/format/group.ts';
import { Log } from '../src/log/log.ts';
import { splitFrames } from '../src/log/format/frame.ts';
import { realClock } from '../src/base/real-clock.ts';

export const MAIN: GroupId = { id: 'main', incarnation: 0 };

/** The id that the nodes started by these tools have. */
export const NODE_ID = 'node-1';

export async function openLog(directory: string, nodeId: string = NODE_ID): Promise<Log> {
  const log = await Log.open({
    directory,
    nodeId,
    clusterId: undefined,
    drawId: randomUUID,
    clock: realClock,
    onPoison: (cause) => {
      throw cause;
    },
  });
  // The entire log is committed, because this node is the only voter or all voters have the same log.
  log.setCommitted(MAIN, log.bounds(MAIN).last);
  return log;
}

export async function* entriesOf(log: Log, from = log.bounds(MAIN).first): AsyncGenerator<Entry> {
  for await (const chunk of log.read(MAIN, from))
    for (const frame of splitFrames(chunk.frames)) yield decodeEntry(frame);
}
