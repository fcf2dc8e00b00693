/**
 * Enforces the rights that commands and facts declare for the token of a machine.
 *
 * Such a caller has no role, so everything that asks for a role refuses it. The rules check who holds an item
 * (`projections/work-queue/machine-tokens.ts`).
 */
import type { Command } from '../../log/format/command.ts';
import type { Fact } from '../../projections/state-machine/outcome.ts';
import type { MachineRight, ReadonlyTables } from '../../projections/state-machine/projection.ts';
import { rulesInForce } from '../../projections/state-machine/rules.ts';
import { problem, type Problem } from '../wire/problem.ts';
import { MAIN_PROJECTIONS } from '../../projections/registry.ts';

const COMMANDS = new Map(MAIN_PROJECTIONS.flatMap(({ commands }) => Object.entries(commands)));
const FACTS = new Map(MAIN_PROJECTIONS.flatMap(({ facts }) => Object.entries(facts)));

/** Returns undefined if the command is closed to machines. */
export function machineRightOf(type: string): MachineRight | undefined {
  return COMMANDS.get(type)?.machines;
}

export function isMachineFact(fact: object): boolean {
  return FACTS.get((fact as Fact).type)?.shownToMachines === true;
}

/** Returns a problem unless the machine `node` may propose the command to the group with these tables. */
export function checkMachineCommand(
  node: string,
  { type, data }: Pick<Command, 'type' | 'data'>,
  tables: ReadonlyTables,
): Problem | undefined {
  const right = machineRightOf(type);
  if (right === undefined) return beyondMachine(node, `propose ${type}`);
  const named = right.nameField === undefined ? node : data[right.nameField];
  return checkName(node, named) ?? checkRulesVersion(right, tables);
}

/** The version never falls, so the result still holds when the entry is decided. */
function checkRulesVersion(
  { since = 1 }: MachineRight,
  tables: ReadonlyTables,
): Problem | undefined {
  const rules = rulesInForce(tables);
  if (rules >= since) return undefined;
  const detail = `the token of a machine needs rules version ${since}; finish the upgrade with \`quorate upgrade finish\``;
  return problem('upgrade-required', detail, { rules });
}

/** Returns the data to propose for the command of a machine. */
export function reviseMachineCommand(type: string, data: Command['data']): Command['data'] {
  return machineRightOf(type)?.revise?.(data) ?? data;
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
