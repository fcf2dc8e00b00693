/**
 * Code shared by gates and managers. Each polls the replicated state and performs the next step, so a successor can resume
 * after a crash without a handover.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { type Client, QuorateError } from '../../../src/client/client.ts';

/** The name and the dependencies of a gate or manager. */
export interface Party {
  readonly name: string;
  readonly quorate: Client;
  /** Milliseconds since 1970. */
  readonly now: () => number;
}

/** A submitted job. In each workflow, every worker of a datacenter sends `requests` requests. */
export interface LoadTest extends Readonly<Record<string, unknown>> {
  readonly workflows: number;
  readonly requests: number;
}

/** The refusal codes of a lost race. They can be ignored, because the next poll reads the new state. */
const LOST_RACE: ReadonlySet<string> = new Set([
  'already-claimed',
  'stale-token',
  'illegal-transition',
  'exists',
  'conflict',
  'not-found',
]);

/** Runs a step. Returns false if the step lost a race with another process. */
export async function attempt(step: () => Promise<unknown>): Promise<boolean> {
  try {
    await step();
    return true;
  } catch (error) {
    if (error instanceof QuorateError && LOST_RACE.has(error.code)) return false;
    throw error;
  }
}

/** Repeats a step until the process ends. */
export async function repeat(step: () => Promise<unknown>, pauseMs: number): Promise<never> {
  for (;;) {
    await attempt(step);
    await pause(pauseMs);
  }
}

/** Registers a node and sends its heartbeats. Never resolves; rejects when the signal is aborted. */
export async function sendHeartbeats(
  { name, quorate }: Pick<Party, 'name' | 'quorate'>,
  about: { readonly datacenter: string; readonly role: 'manager' | 'worker' },
  signal?: AbortSignal,
): Promise<never> {
  const { datacenter, role } = about;
  const node = { node_id: name, roles: [role], datacenter, reports: true };
  await quorate.nodes.register(node, { signal });
  for (;;) {
    const { interval_ms } = await quorate.nodes.report(name, {}, { signal });
    await pause(interval_ms, undefined, { signal });
  }
}
