import type { Heavy } from './row-bytes.ts';

/** Columns whose length callers choose. They count against the memory limit of a node until their row is deleted. */
export function counted<Row>(...columns: readonly (keyof Row & string)[]): Heavy<Row> {
  return { columns, isOver: () => false };
}
