/** The order in which a simulated core campaigns. Each core has its own view of who yields, as with outdated reports. */
import type { ElectionOrder } from '../../../../src/protocols/raft/core/input.ts';
import { modeOf, type PlanInCommon } from '../plan-in-common.ts';
import { Chance } from './chance.ts';

/** Short, so that the fallback of `hybrid` begins within a run. */
const FALLBACK_AFTER_MS = 400;
const YIELDS = 0.2;

export function orderOf(plan: PlanInCommon, id: string, life: number): ElectionOrder | undefined {
  const yields = (other: string): boolean =>
    new Chance(plan.seed).named(`${id} in life ${life} passes over ${other}`).happens(YIELDS);
  const orders = {
    raft: undefined,
    bully: { after: 0, yields },
    hybrid: { after: FALLBACK_AFTER_MS, yields },
  };
  return orders[modeOf(plan, id, life)];
}
