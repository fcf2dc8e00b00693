/**
 * When V8 optimizes the code of a node.
 *
 * Much of what a busy node does runs once for a batch, about a hundred times a second. Node 20 optimizes such code late,
 * so a node that has just taken over a load is slower than it need be. With an eighth of the budget,
 * three nodes do about 7 % more after ten seconds. A still smaller one wins nothing.
 *
 * Later versions of Node count calls instead, and print an error for this flag.
 */
import { setFlagsFromString } from 'node:v8';

/** Bytes of bytecode that a function runs between two looks at it. The default of V8 11.3 is 67 584. */
const INTERRUPT_BUDGET = 8_000;

/** For a node that has started: code that only runs at the start is not worth compiling. */
export function optimizeSooner(): void {
  if (process.versions.v8.startsWith('11.3.'))
    setFlagsFromString(`--interrupt-budget=${INTERRUPT_BUDGET}`);
}
