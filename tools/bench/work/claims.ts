/** How long one claim blocks the event loop while 20 000 different requests wait. */
import { execFileSync } from 'node:child_process';
import type { Benchmark } from '../harness/benchmark.ts';
import { compiled } from '../harness/compiled.ts';
import { quiet } from '../harness/quiet.ts';
import { series } from '../harness/series.ts';

const CLAIMS = 20;

export const claims: Benchmark = {
  number: 'P12',
  name: 'claims',
  title: 'one claim among 20 000 different requests',
  run: async ({ force }) => {
    const program = compiled('work/claims-run');
    await quiet(force);
    const text = execFileSync(process.execPath, [program, String(CLAIMS)], { encoding: 'utf8' });
    const kinds = JSON.parse(text) as readonly (readonly [string, number[]])[];
    const { number, name, title } = claims;
    return {
      number,
      name,
      title,
      figures: kinds.map(([label, times]) => ({
        label,
        unit: 'ms',
        series: series(times),
        must: 20,
        goal: 5,
        best: 'low',
      })),
      notes: [`the first ${CLAIMS} claims of each kind, in the state machine alone`],
      failures: [],
    };
  },
};
