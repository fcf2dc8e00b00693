/**
 * A mutation is a small patch that removes one safeguard. It recreates a bug that another implementation shipped
 * (`bugs.ts`) or that the Raft papers warn of.
 */
export interface Mutation {
  /** A unique name, such as `vote-not-persisted`. */
  readonly name: string;
  /** What goes wrong without the defence. */
  readonly why: string;
  /** The numbers in `bugs.ts` of the bugs that this mutation recreates, if any. */
  readonly bugs: readonly string[];
  readonly patches: readonly Patch[];
  /** For a mutation outside the Raft core, the test files to run before whole nodes are simulated. */
  readonly tests?: readonly string[];
  /** Why no check can detect the mutation, for example because a second safeguard covers it. */
  readonly excused?: string;
}

export interface Patch {
  /** A path relative to `src`. */
  readonly file: string;
  /** The text to replace. It must occur exactly once in the file. */
  readonly find: string;
  readonly replace: string;
}

/** The Raft core, relative to `src`. Its mutations are checked by scenarios and by the fast simulation of cores. */
export const CORE = 'protocols/raft/core/';

export function isOfCore({ patches }: Mutation): boolean {
  return patches.every(({ file }) => file.startsWith(CORE));
}
