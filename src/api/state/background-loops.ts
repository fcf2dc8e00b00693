/** The status of a background loop, for `/status` and `/metrics`. */
import type { LoopStatus } from '../../base/loop.ts';
import type { LoopSource, ServedNode } from './served-node.ts';

export type LoopSummary =
  LoopStatus | { readonly name: string; readonly status: 'unknown'; error: string };

export function loopsOf({ loops }: ServedNode): readonly LoopSummary[] {
  return loops.flatMap(statusesOf);
}

/** Counts the loops that fail in most runs or whose status cannot be read. */
export function countUnhealthyLoops(node: ServedNode): number {
  return loopsOf(node).filter(isUnhealthy).length;
}

export function isUnhealthy({ status }: LoopSummary): boolean {
  return !HEALTHY_STATUSES.has(status);
}

const HEALTHY_STATUSES: ReadonlySet<LoopSummary['status']> = new Set(['running', 'stopped']);

/**
 * Returns the loops of one source. An exception becomes an `unknown` status, so that other sources are still reported.
 */
function statusesOf(source: LoopSource): readonly LoopSummary[] {
  try {
    return source.loops();
  } catch (error) {
    return [{ name: source.name, status: 'unknown', error: String(error) }];
  }
}
