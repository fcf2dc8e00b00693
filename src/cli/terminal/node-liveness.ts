/** Checks whether the node recorded in a data directory is still running. */
import { connect } from '../../client/client.ts';
import { WITHOUT_PROXY } from '../../client/connection/environment.ts';
import { isUntrusted, reasonOf } from '../../client/connection/failures.ts';
import type { RunningNode } from '../../log/store/node-file.ts';

/** The timeout of the liveness request. It allows for a busy machine. */
const LIVENESS_TIMEOUT_MS = 5_000;

/**
 * Reports whether the node is running. The node must respond, because a killed node leaves its file behind and its pid
 * may have been reused.
 */
export async function isNodeRunning({ pid, url }: RunningNode): Promise<boolean> {
  return isProcess(pid) && (await respondsToLivez(url));
}

/** Reports whether a process with this pid exists, other than the current process. */
function isProcess(pid: number): boolean {
  if (pid === process.pid) return false;
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    // EPERM means that the process exists but belongs to another user.
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

async function respondsToLivez(url: string): Promise<boolean> {
  const node = connect(url, { ...WITHOUT_PROXY, timeoutMs: LIVENESS_TIMEOUT_MS });
  try {
    await node.request({ method: 'GET', path: '/livez' }, { retry: false });
    return true;
  } catch (error) {
    // An untrusted certificate still shows that the node is serving HTTPS at this address.
    return isUntrusted(reasonOf((error as Error).cause));
  }
}
