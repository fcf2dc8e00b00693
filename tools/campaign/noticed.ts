/** Wraps faults so that a listener is notified of their start and end. */
import type { Begin } from '../../test/support/faults/nemesis.ts';

/** Called before a fault starts. The returned function is called when the fault ends or fails to start. */
export type Notice = (name: string, nodes: readonly string[]) => () => void;

export function noticed(
  begins: Readonly<Record<string, Begin>>,
  notice: Notice,
): Readonly<Record<string, Begin>> {
  const some = Object.entries(begins).map(
    ([name, begin]) => [name, noticedOne(name, begin, notice)] as const,
  );
  return Object.fromEntries(some);
}

function noticedOne(name: string, begin: Begin, notice: Notice): Begin {
  return async (...nodes) => {
    const over = notice(name, nodes);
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
