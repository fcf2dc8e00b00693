/** I7: after the faults end, the cluster recovers in bounded time. `../recovery.ts` defines the conditions. */
import type { Law } from '../law.ts';

export function nothingStuck(_observed: unknown, broken: (how: string) => void): Law {
  return {
    name: 'I7: nothing stuck',
    recovered: (missing) => {
      if (missing.length > 0) broken(missing.slice(0, 6).join('; '));
    },
  };
}
