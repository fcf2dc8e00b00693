/** A position in a log, from which a subscription or a watch resumes. */
export interface LogPosition {
  /** Pass it as `after`. */
  readonly index: number;
  /** Pass it as `history`. Nodes of the first release do not send it. */
  readonly history?: string | undefined;
}

/** Where a subscription or a watch starts. */
export interface StartOptions {
  readonly after?: number | 'head' | undefined;
  readonly history?: string | undefined;
}

/** Returns the position that the options name, or undefined if the node chooses it. */
export function startPosition({ after, history }: StartOptions): LogPosition | undefined {
  return typeof after === 'number' ? { index: after, history } : undefined;
}

/** The history is sent as a header, because nodes of the first release would reject it as a query parameter. */
export function historyHeader(position: LogPosition | undefined): Readonly<Record<string, string>> {
  return position?.history === undefined ? {} : { 'quorate-history': position.history };
}
