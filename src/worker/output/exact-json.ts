/** Checks JSON that another program wrote, before it is parsed and sent to a node. */
import { findLossyScalars, inexactNumbers } from '../../api/validation/lossy-scalars.ts';
import { pointerTo } from '../../api/validation/pointer.ts';
import { readJson } from '../../base/json.ts';

/**
 * Returns an error message if the text is not JSON or if parsing would alter a value, and undefined otherwise. The sender
 * must check this itself, because the node cannot reject a number that has already lost digits here.
 */
export function findJsonError(text: string): string | undefined {
  const read = readJson(text);
  if (read.kind === 'malformed') return read.detail;
  const [fault] = findLossyScalars(
    read.value,
    inexactNumbers(() => text),
  );
  return fault && `${pointerTo(fault.path)}: ${fault.detail}`;
}
