/**
 * An invariant that only a bug can break. Continuing could lose acknowledged entries, so the host ends the node. A late,
 * lost, repeated or damaged message never breaks one.
 */
export class RaftBug extends Error {
  override readonly name = 'RaftBug';
}

/** @throws RaftBug if `holds` is false */
export function invariant(holds: boolean, what: string): asserts holds {
  if (!holds) throw new RaftBug(what);
}
