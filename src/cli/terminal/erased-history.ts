/** Parses and formats what a node reports after it has erased history from its files. */
import { z } from 'zod';
import { formatNumber } from './layout.ts';

export const ERASED = z.object({
  node_id: z.string(),
  up_to: z.number(),
  remaining: z.array(z.string()),
  other_members: z.array(z.string()),
});
export type Erased = z.output<typeof ERASED>;

export const SNAPSHOT_TAKEN = z.object({ index: z.number(), erased: ERASED.optional() });

export function describeErased({ node_id, up_to, remaining }: Erased): readonly string[] {
  return [
    `${node_id}: the entries up to ${formatNumber(up_to)} are erased`,
    ...remaining.map((what) => `${node_id}: still holds ${what}`),
  ];
}

/** Describes the erasure that follows a requested snapshot, and names the members that it did not reach. */
export function describeTrimmed(erased: Erased | undefined): readonly string[] {
  if (erased === undefined) return [];
  const others = erased.other_members.map((id) => `${id}: not erased; take a snapshot there, too`);
  return [...describeErased(erased), ...others];
}
