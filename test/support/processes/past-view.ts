/** The child process in which a node holds its view of the past. Linux only. */
import { readFile } from 'node:fs/promises';
import { until } from '../condition.ts';

async function childrenOf(pid: number): Promise<readonly number[]> {
  const text = await readFile(`/proc/${pid}/task/${pid}/children`, 'utf8');
  return text.split(' ').filter(Boolean).map(Number);
}

/** Returns the id of the view's process, or undefined if the node has none. */
export async function viewOf(node: number): Promise<number | undefined> {
  for (const child of await childrenOf(node)) {
    const words = await readFile(`/proc/${child}/cmdline`, 'utf8').catch(() => '');
    if (words.includes('past-main')) return child;
  }
  return undefined;
}

/** Kills the view of a node, if it has one, and waits until the node has noticed. */
export async function killView(node: number): Promise<void> {
  const view = await viewOf(node);
  if (view === undefined) return;
  process.kill(view, 'SIGKILL');
  await until('the view has ended', async () => !(await childrenOf(node)).includes(view));
}
