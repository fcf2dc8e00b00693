/** The status of a background loop, for `/status` and `/metrics`. */
import type { LoopStatus } from '../../base/loop.ts';
import type { LoopSource, ServedNode } from './served-node.ts';

export type LoopLine =
  LoopStatus | { readonly name: string; readonly status: 'unknown'; error: string };

export function loopsOf({ loops }: ServedNode): readonly LoopLine[] {
  return loops.flatMap(statusesOf);
}

/** Counts the loops that fail in most runs or whose status cannot be read. */
export function troubledLoops(node: ServedNode): number {
  return loopsOf(node).filter(isTroubled).length;
}

export function isTroubled({ status }: LoopLine): boolean {
  return !WELL.has(status);
}

const WELL: ReadonlySet<LoopLine['status']> = new Set(['running', 'stopped']);

/**
 * Returns the loops of one source. An exception becomes an `unknown` status, so that other sources are still reported.
 */
function statusesOf(source: LoopSource): readonly LoopLine[] {
  try {
    return source.loops();
  } catch (error) {
    return [{ name: source.name, status: 'unknown', error: String(error) }];
  }
}
