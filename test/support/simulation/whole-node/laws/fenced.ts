/** I5: fencing tokens only increase, and a held lock or item is never granted to a second holder. */
import type { Law } from '../law.ts';

interface Grant {
  token: number;
  /** Undefined once the grant has ended. */
  holder: string | undefined;
  /** The log time at which the grant expires, even if no expiry is logged. */
  deadline: number;
}

/** The fields of lock and work facts that this law reads. */
interface GrantFact {
  readonly type: string;
  readonly name?: string;
  readonly work_id?: string;
  readonly owner?: string;
  readonly node_id?: string;
  readonly token?: number;
  readonly deadline_at?: number;
}

const GRANTS: ReadonlySet<string> = new Set(['lock_acquired', 'work_claimed']);
const EXTENDS: ReadonlySet<string> = new Set(['lock_renewed', 'work_extended']);
const ENDS: ReadonlySet<string> = new Set([
  'lock_released',
  'lock_delayed',
  'lock_expired',
  'work_completed',
  'work_failed',
  'work_released',
  'work_cancelled',
  'work_expired',
]);

export function fenced(_observed: unknown, broken: (how: string) => void): Law {
  const standings = new Map<string, Grant>();
  const grant = (what: string, fact: GrantFact, at: number): void => {
    const { token = 0, deadline_at: deadline = 0 } = fact;
    const holder = fact.owner ?? fact.node_id;
    const before = standings.get(what);
    if (before !== undefined && token <= before.token)
      broken(`${what} is granted under token ${token} after ${before.token}`);
    const isHeld = before?.holder !== undefined && at < before.deadline;
    if (isHeld && before.holder !== holder)
      broken(`${what} is granted to ${holder} while ${before.holder} holds it`);
    standings.set(what, { token, holder, deadline });
  };
  return {
    name: 'I5: fenced',
    decided: (group, { at }, outcome) => {
      if (outcome.kind !== 'applied') return;
      for (const fact of outcome.facts as readonly GrantFact[]) {
        const what = `${group.id}@${group.incarnation} ${fact.name ?? fact.work_id}`;
        if (GRANTS.has(fact.type)) grant(what, fact, at);
        const standing = standings.get(what);
        if (standing === undefined) continue;
        if (EXTENDS.has(fact.type)) standing.deadline = fact.deadline_at ?? standing.deadline;
        if (ENDS.has(fact.type)) standing.holder = undefined;
      }
    },
  };
}
