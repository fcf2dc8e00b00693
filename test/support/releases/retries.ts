/** Scripted retries for a golden log. Random histories seldom hit an open session or the edge of a window. */
import type { Command, DedupKey } from '../../../src/log/format/command.ts';
import {
  KEY_WINDOW_MS,
  SESSION_IDLE_MS,
  SESSION_WINDOW,
} from '../../../src/projections/state-machine/sessions.ts';

export interface Script {
  /** Proposes a command and returns the fencing token of its entry. */
  propose(command: Command): Promise<number>;
  now(): number;
  pass(milliseconds: number): void;
}

function accepted(once: DedupKey, actor = 'ann'): Command {
  return { type: 'set_gpu_power', data: { model: 'RETRIED', power_milli: 1 }, actor, once };
}

function refused(once: DedupKey): Command {
  return { type: 'cancel_work', data: { work_id: 'no-such-item' }, actor: 'ann', once };
}

function uuidAt(milliseconds: number): string {
  const time = milliseconds.toString(16).padStart(12, '0');
  return `${time.slice(0, 8)}-${time.slice(8)}-7000-8000-000000000000`;
}

/** Repeats keys inside and after their window, with another request, and as another actor. */
export async function retryWithKeys(script: Script): Promise<void> {
  const timed = { key: uuidAt(script.now()), print: 'p' };
  const commands = [
    accepted({ key: 'plain', print: 'p' }),
    accepted({ key: 'plain', print: 'q' }),
    accepted({ key: 'plain', print: 'p' }, 'bob'),
    refused({ key: 'refused', print: 'p' }),
    accepted(timed),
    accepted({ key: uuidAt(script.now() - 2 * KEY_WINDOW_MS), print: 'p' }),
  ];
  for (const wait of [0, 1_000, KEY_WINDOW_MS]) {
    script.pass(wait);
    for (const command of commands) await script.propose(command);
  }
}

/** Repeats, skips and reorders sequence numbers, then uses a closed session and an idle one. */
export async function retryInSessions(script: Script): Promise<void> {
  const open = (): Promise<number> =>
    script.propose({ type: 'open_session', data: {}, actor: 'ann' });
  const [idle, session, kept] = [await open(), await open(), await open()];
  const beyond = SESSION_WINDOW + 2;
  for (const seq of [1, 1, 2, 5, 3, 5, 2, beyond, 2, 5, beyond])
    await script.propose(accepted({ session, seq }));
  const again = { session, seq: beyond + 1 };
  for (const command of [refused(again), refused(again), accepted(again), accepted(again, 'bob')])
    await script.propose(command);
  for (const actor of ['bob', 'ann'])
    await script.propose({ type: 'close_session', data: { session }, actor });
  await script.propose(accepted(again));
  script.pass(SESSION_IDLE_MS);
  await script.propose(accepted({ session: kept, seq: 1 }));
  const sessions = [idle, kept];
  await script.propose({ type: 'close_idle_sessions', data: { sessions }, actor: 'duty' });
  for (const one of sessions) await script.propose(accepted({ session: one, seq: 1 }));
}
