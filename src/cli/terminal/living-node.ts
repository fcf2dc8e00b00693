/** Whether the node lives that a data directory names. */
import { connect } from '../../client/client.ts';
import { isUntrusted, reasonOf } from '../../client/failures.ts';
import type { RunningNode } from '../../log/store/node-file.ts';

/** How long a node may take to say that it lives, on a machine that is busy with other things. */
const LIVING_MS_MAX = 5_000;

/** The file is left behind by a node that was killed, and its pid may be another process by now: only an answer counts. */
export async function isLiving({ pid, url }: RunningNode): Promise<boolean> {
  return isProcess(pid) && (await answers(url));
}

/** Whether a process of this machine lives; this one does not count. */
function isProcess(pid: number): boolean {
  if (pid === process.pid) return false;
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    // It is there and belongs to somebody else.
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

async function answers(url: string): Promise<boolean> {
  const node = connect(url, { timeoutMs: LIVING_MS_MAX });
  try {
    await node.request({ method: 'GET', path: '/livez' }, { retry: false });
    return true;
  } catch (error) {
    // Nothing but a node is where this process serves HTTPS, whoever signed its certificate.
    return isUntrusted(reasonOf((error as Error).cause));
  }
}
