/** What the background loops of a node say of themselves, for `/status` and `/metrics`. */
import type { LoopStatus } from '../../base/loop.ts';
import type { LoopSource, ServedNode } from './served-node.ts';

export type LoopLine =
  LoopStatus | { readonly name: string; readonly status: 'unknown'; error: string };

export function loopsOf({ loops }: ServedNode): readonly LoopLine[] {
  return loops.flatMap(statusesOf);
}

/** How many fail more often than not, or cannot be asked. */
export function troubledLoops(node: ServedNode): number {
  return loopsOf(node).filter(isTroubled).length;
}

export function isTroubled({ status }: LoopLine): boolean {
  return !WELL.has(status);
}

const WELL: ReadonlySet<LoopLine['status']> = new Set(['running', 'stopped']);

/** Loops of one place; a place that cannot tell does not hide the others. */
function statusesOf(source: LoopSource): readonly LoopLine[] {
  try {
    return source.loops();
  } catch (error) {
    return [{ name: source.name, status: 'unknown', error: String(error) }];
  }
}
