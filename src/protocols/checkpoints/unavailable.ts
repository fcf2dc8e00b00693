/** The reasons why a node cannot sign or prove. */

/** The tree does not cover the requested entries yet. A later attempt can succeed. */
export class TreeBehindError extends Error {
  override readonly name = 'TreeBehindError';
  /** Set while the node is hashing: the last entry in the tree, and the entry that it must reach. */
  readonly progress: { readonly hashed?: number; readonly wanted?: number };

  constructor(message: string, progress: TreeBehindError['progress'] = {}) {
    super(message);
    this.progress = progress;
  }
}

/** Entries in the log are not those that this node hashed earlier. */
export class TreeMismatchError extends Error {
  override readonly name = 'TreeMismatchError';

  constructor(from: number, to: number) {
    super(
      `an entry from ${from} to ${to} has changed since this node hashed it; ` +
        'run `quorate log verify --checkpoint FILE` with a checkpoint that you kept, and replace the data directory',
    );
  }
}
