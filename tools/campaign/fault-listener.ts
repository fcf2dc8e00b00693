/** Wraps faults so that a listener is notified of their start and end. */
import type { Begin } from '../../test/support/faults/nemesis.ts';

/** Called before a fault starts. The returned function is called when the fault ends or fails to start. */
export type FaultListener = (name: string, nodes: readonly string[]) => () => void;

export function observeFaults(
  begins: Readonly<Record<string, Begin>>,
  listener: FaultListener,
): Readonly<Record<string, Begin>> {
  const some = Object.entries(begins).map(
    ([name, begin]) => [name, observeFault(name, begin, listener)] as const,
  );
  return Object.fromEntries(some);
}

function observeFault(name: string, begin: Begin, listener: FaultListener): Begin {
  return async (...nodes) => {
    const over = listener(name, nodes);
    try {
      const end = await begin(...nodes);
      return async () => {
        await end();
        over();
      };
    } catch (error) {
      over();
      throw error;
    }
  };
}
