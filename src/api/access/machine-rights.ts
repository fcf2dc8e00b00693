/**
 * The commands that the token of a machine may propose, and the facts that it may see.
 *
 * Such a caller has no role, so everything that asks for a role refuses it. A command or fact is closed to it until it
 * is listed here. The rules check who holds an item (`projections/work-queue/machine-tokens.ts`).
 */
import type { Command } from '../../log/format/command.ts';
import type { Fact } from '../../projections/state-machine/outcome.ts';
import type { ReadonlyTables } from '../../projections/state-machine/projection.ts';
import { rulesInForce } from '../../projections/state-machine/rules.ts';
import {
  MACHINE_TOKENS_SINCE,
  NO_GOSSIP_ROLE,
} from '../../projections/work-queue/machine-tokens.ts';
import { problem, type Problem } from '../wire/problem.ts';

/** The maximum number of roles in a registration. */
const ROLES_MAX = 16;

type Data = Command['data'];
type Check = (node: string, data: Data, tables: ReadonlyTables) => Problem | undefined;

const unchecked: Check = () => undefined;
const ownName: Check = (node, { node_id }) => checkName(node, node_id);

/** Earlier rules do not check ownership. The version never falls, so it still holds when the entry is decided. */
const ownItems: Check = (_node, _data, tables) => {
  const rules = rulesInForce(tables);
  if (rules >= MACHINE_TOKENS_SINCE) return undefined;
  const detail = `the token of a machine needs rules version ${MACHINE_TOKENS_SINCE}; finish the upgrade with \`quorate upgrade finish\``;
  return problem('upgrade-required', detail, { rules });
};

const COMMANDS: ReadonlyMap<string, Check> = new Map([
  ['open_client_session', unchecked],
  ['register_node', ownName],
  ['claim_work', (...asked) => ownName(...asked) ?? ownItems(...asked)],
  ['start_work', ownItems],
  ['report_running_work', ownItems],
  ['extend_work', ownItems],
  ['complete_work', ownItems],
  ['fail_work', ownItems],
  ['release_work', ownItems],
]);

/** The facts of these commands that concern the caller. Others, such as `work_activated`, name foreign items. */
const FACTS: ReadonlySet<string> = new Set([
  'client_session_opened',
  'node_registered',
  'work_claimed',
  'work_started',
  'work_extended',
  'work_completed',
  'work_failed',
  'work_released',
  'work_cancelled',
]);

export function isMachineCommand(type: string): boolean {
  return COMMANDS.has(type);
}

export function isMachineFact(fact: object): boolean {
  return FACTS.has((fact as Fact).type);
}

/** Returns a problem unless the machine `node` may propose the command to the group with these tables. */
export function checkMachineCommand(
  node: string,
  { type, data }: Pick<Command, 'type' | 'data'>,
  tables: ReadonlyTables,
): Problem | undefined {
  const check = COMMANDS.get(type);
  return check === undefined ? beyondMachine(node, `propose ${type}`) : check(node, data, tables);
}

/** Marks the registration of a machine, so that the leader does not wait for it to appear in gossip. */
export function withoutGossip(type: string, data: Data): Data {
  if (type !== 'register_node') return data;
  const others = (data['roles'] as readonly string[]).filter((role) => role !== NO_GOSSIP_ROLE);
  return { ...data, roles: [...others.slice(0, ROLES_MAX - 1), NO_GOSSIP_ROLE] };
}

/** Returns a problem if a request names another machine than that of its token. */
export function checkName(node: string, named: unknown): Problem | undefined {
  if (named === node) return undefined;
  const other = String(named).slice(0, 128);
  const detail =
    `this token is for the machine ${node}, but the request names ${other}; run as that machine with "--as ${node}", ` +
    `or ask an administrator for a token from "quorate token new --node ${other}"`;
  return problem('forbidden', detail, { token_node: node });
}

/** Builds the problem for a request that no token of a machine may make. */
export function beyondMachine(node: string, action: string, members = {}): Problem {
  const detail =
    `this token is for the machine ${node} and cannot ${action}: it only claims, finishes and reports as ${node}, ` +
    'and reads its own items; use a token with a role, from "quorate token new --actor NAME --role ROLE"';
  return problem('forbidden', detail, { token_node: node, ...members });
}
