/**
 * Confines the commands of a machine's access token to the items of that machine.
 *
 * The actor of such a token is `LABEL/MACHINE`, and no other actor contains a slash. Ownership is checked in the rule,
 * because fencing tokens can be guessed, and an item can be granted between a check in the API and the entry.
 *
 * The refusals name neither the holder nor the status of another machine's item.
 */
import { type Refusal, refuseFor } from '../state-machine/outcome.ts';
import {
  command,
  type CommandRule,
  type Decision,
  type MachineRight,
  type ReadonlyTables,
  type RuleContext,
} from '../state-machine/projection.ts';
import { toItemRefusal } from './add-work.ts';
import { lapsedClaimOf } from './holders/lapsed-claims.ts';
import { holderAt, WORK, type WorkRow } from './items/work-table.ts';

/** The rules version from which the rules check ownership. */
export const MACHINE_TOKENS_SINCE = 3;

const NOT_HELD = {
  detail: '%s does not hold %s',
  remedy:
    'stop working on it: the token of a machine acts only on the items granted to that machine',
};

export const MACHINE_REFUSALS = {
  foreign: { code: 'forbidden', ...NOT_HELD },
  lost: { code: 'stale-token', ...NOT_HELD },
  unclaimable: {
    code: 'conflict',
    detail: '%s cannot be claimed now',
    remedy: 'claim by filter, or ask with a token of the role reader why',
  },
} as const;

export function machineActor(label: string, node_id: string): string {
  return `${label}/${node_id}`;
}

function machineOf({ actor, rules }: RuleContext): string | undefined {
  const slash = actor.indexOf('/');
  return slash === -1 || rules < MACHINE_TOKENS_SINCE ? undefined : actor.slice(slash + 1);
}

/** Reports whether the newest grant of an item is known to have gone to this machine. The grant may have ended. */
export function isItemOf(tables: ReadonlyTables, work_id: string, node_id: string): boolean {
  const row = tables.of(WORK).get(work_id);
  return row !== undefined && lastHolderOf(tables, row) === node_id;
}

function lastHolderOf(tables: ReadonlyTables, row: WorkRow): string | null | undefined {
  return row.claimed_by ?? lapsedClaimOf(tables, row.work_id)?.claimed_by;
}

interface Grip {
  readonly work_id: string;
  readonly token: number | null;
}

/**
 * Refuses a command for an item that is not the machine's. A worker that has lost the item gets `stale-token`, as with
 * any other access token. Only the use of another machine's grant is `forbidden`.
 */
function refuseForeign(ctx: RuleContext, grip: Grip, node_id: string): Refusal | undefined {
  const { work_id } = grip;
  if (isItemOf(ctx.tables, work_id, node_id)) return undefined;
  const reason = isCurrentGrant(ctx, grip) ? MACHINE_REFUSALS.foreign : MACHINE_REFUSALS.lost;
  return refuseFor(reason, { work_id }, node_id, work_id);
}

function isCurrentGrant(ctx: RuleContext, { work_id, token }: Grip): boolean {
  const row = ctx.tables.of(WORK).get(work_id);
  const holder = row && holderAt(row, ctx);
  return holder !== undefined && (token ?? holder.token) === holder.token;
}

type Confined = (rule: CommandRule, ctx: RuleContext, data: unknown, node_id: string) => Decision;

const decideOne: Confined = (rule, ctx, data, node_id) =>
  refuseForeign(ctx, data as Grip, node_id) ?? rule.decide(ctx, data);

const decideEach: Confined = (rule, ctx, data, node_id) => ({
  results: (data as { readonly items: readonly Grip[] }).items.flatMap((item) => {
    const refusal = refuseForeign(ctx, item, node_id);
    if (refusal !== undefined) return [toItemRefusal(item.work_id, refusal)];
    // The cast is safe because a batch command returns one result per item.
    return (rule.decide(ctx, { items: [item] }) as { readonly results: unknown[] }).results;
  }),
});

/** The API has checked the name in a claim, which does not depend on the state. */
const decideClaim: Confined = (rule, ctx, data) => {
  const decision = rule.decide(ctx, data);
  const { work_id } = data as { readonly work_id: string | null };
  return work_id !== null && isRefusal(decision)
    ? refuseFor(MACHINE_REFUSALS.unclaimable, { work_id }, work_id)
    : decision;
};

function isRefusal(decision: Decision): decision is Refusal {
  return decision !== undefined && 'code' in decision;
}

/** Returns a variant of `command` whose commands are open to the tokens of machines, and confined for them. */
function confinedBy(confined: Confined, right?: MachineRight): typeof command {
  return (spec) => {
    const rule = command({ ...spec, machines: { since: MACHINE_TOKENS_SINCE, ...right } });
    const decide: CommandRule['decide'] = (ctx, data) => {
      const node_id = machineOf(ctx);
      return node_id === undefined ? rule.decide(ctx, data) : confined(rule, ctx, data, node_id);
    };
    return { ...rule, decide };
  };
}

/** Declares a command on one held item, which has `work_id` and `token`. */
export const holderCommand = confinedBy(decideOne);
/** Declares a command on the held items in its field `items`. */
export const holderBatchCommand = confinedBy(decideEach);
export const claimCommand = confinedBy(decideClaim, { nameField: 'node_id' });
