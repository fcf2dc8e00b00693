/** The interface for injecting link faults, implemented by `mesh.ts` (proxies) and `namespace-ways.ts` (namespaces). */
import type { Condition } from './proxy.ts';

export interface Ways {
  readonly ids: readonly string[];
  /** Sets the condition of the traffic from `from` to `to`, regardless of which node dialled. */
  set(from: string, to: string, condition: Condition): Promise<void> | void;
  /** Makes connection attempts between two nodes fail at once. */
  cut(one: string, other: string): Promise<void> | void;
  healBetween(one: string, other: string): Promise<void> | void;
  /** Removes all network faults. */
  heal(): Promise<void> | void;
}
