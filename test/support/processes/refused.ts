/** For tests that repeat a call until the service accepts it. */
import { connect, QuorateError } from '../../../src/client/client.ts';

/** Returns the result of a call, or undefined if it is refused with one of these statuses. Rethrows other errors. */
export async function unlessRefused<Value>(
  call: Promise<Value>,
  statuses: readonly number[],
): Promise<Value | undefined> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof QuorateError && statuses.includes(error.status ?? 0)) return undefined;
    throw error;
  }
}

/** Reports whether a node passes its readiness check. */
export async function isReady(node: { readonly url: string }): Promise<boolean> {
  return (await unlessRefused(connect(node.url).cluster.ready(), [503])) !== undefined;
}
