/** Long answers to reads are refused, over HTTP and on websockets, while the clients of a node leave too much untaken. */
import { type ByteBudget, inMib } from '../../base/byte-budget.ts';
import { problem, type Problem } from '../wire/problem.ts';

/** Metrics and status must get through while other clients hold the node up. */
const ALWAYS_SENT_LENGTH = 256 * 1024;

/** @returns undefined if an answer of this length may be sent */
export function refusalOfRead(length: number, { isFull, limit }: ByteBudget): Problem | undefined {
  if (length <= ALWAYS_SENT_LENGTH || !isFull) return undefined;
  return problem(
    'backpressure',
    `the answers that clients of this node have not taken yet have reached their limit of ${inMib(limit)}; try again later, or ask another node`,
    { limit_bytes: limit },
  );
}
