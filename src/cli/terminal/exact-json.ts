/** JSON that the command passes on. The node cannot refuse a number that has lost its digits here already. */
import { z } from 'zod';
import { inexactNumbers, misreadIn } from '../../api/validation/lossy-input.ts';
import { readJson } from '../../base/json.ts';

/** @returns why the text is no JSON, or what parsing it would change; undefined where it is read exactly */
export function faultOfJson(text: string): string | undefined {
  const read = readJson(text);
  if (read.kind === 'malformed') return read.detail;
  const [fault] = misreadIn(z.unknown(), read.value, { inexact: inexactNumbers(() => text) });
  return fault && `${fault.pointer}: ${fault.detail}`;
}
