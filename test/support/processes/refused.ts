/** Refusals of the service, for tests that go on until a call is carried out. */
import { connect, QuorateError } from '../../../src/client/client.ts';

/**
 * What a call comes to; undefined where the node refuses it with one of these statuses.
 * @throws any other refusal, and where nothing answers
 */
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

/** Whether a node takes every command. */
export async function isReady(node: { readonly url: string }): Promise<boolean> {
  return (await unlessRefused(connect(node.url).cluster.ready(), [503])) !== undefined;
}
