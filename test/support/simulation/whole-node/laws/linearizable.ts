/** I4, I5: the client history of each object is linearizable (Herlihy and Wing, 1990). */
import { modelOf } from '../../../linearizability/models/models.ts';
import { check } from '../../../linearizability/verdict.ts';
import type { Law, Observed } from '../law.ts';

export function linearizable({ history }: Observed, broken: (how: string) => void): Law {
  return {
    name: 'linearizable',
    ended: () => {
      const verdict = check(history(), modelOf);
      if (verdict.kind === 'undecided')
        broken(
          `${verdict.key}: no order was found in ${verdict.steps} steps, nor that there is none`,
        );
      if (verdict.kind !== 'violation') return;
      const { key, culprit, window, possible } = verdict.violation;
      broken(
        `${key}: nothing explains ${JSON.stringify(culprit)}; possible ${JSON.stringify(possible)}; with ${JSON.stringify(window)}`,
      );
    },
  };
}
