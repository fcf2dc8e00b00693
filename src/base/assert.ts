/**
 * Throws if `holds` is falsy. For modules that must not import from Node. A failed assertion is a bug, never a rejected
 * request.
 *
 * @param about a detail for the message. It is formatted only on failure, because assertions are on hot paths.
 */
export function assert(holds: unknown, what: string, about?: string | number): asserts holds {
  if (!holds) throw new Error(`impossible: ${what}${about === undefined ? '' : `: ${about}`}`);
}
