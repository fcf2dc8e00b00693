/**
 * Copies shared state from `main` into another group. Rules read only the tables of their own group, so the state must
 * be written to that group's log.
 *
 * ```
 *  main has a newer rules version ──── the group gets a request ─▶ raise_rules_version
 *  a claim holder is dead or has left ─── the group is loaded ───▶ release_node_claims, by its leader
 * ```
 */
import { openClaimHolders } from '../../projections/groups/release-claims.ts';
import { sealOf } from '../../projections/groups/seal.ts';
import { RULES, rulesInForce } from '../../projections/machine/rules.ts';
import { NODES, type NodeRow } from '../../projections/nodes/node-table.ts';
import type { Group } from '../group/group.ts';
import type { HostedGroup } from './hosted-group.ts';

const NO_HOLDERS: ReadonlyMap<string, number> = new Map();

/** There is one instance per group. It is kept while the group is unloaded. */
export class MainFollower {
  readonly #main: Group;
  readonly #hosted: HostedGroup;
  readonly #onError: (error: unknown) => void;
  /** Maps each claim holder to the time since which it has held claims, as of the entry `#index`. */
  #holders = NO_HOLDERS;
  #index = 0;
  #isProposing = false;

  constructor(main: Group, hosted: HostedGroup, onError: (error: unknown) => void) {
    this.#main = main;
    this.#hosted = hosted;
    this.#onError = onError;
  }

  /** Proposes the next rules version if the group is behind `main`. Returns true if the group is up to date. */
  followRules(group: Group): boolean {
    if (!this.#hasOlderRules(group)) return true;
    if (group.leader !== undefined) this.#propose(() => this.#raise(group));
    return false;
  }

  /**
   * Releases the claims of nodes that are dead or have left. Call this once per round, before the group may be
   * unloaded.
   */
  followNodes(): void {
    const { group } = this.#hosted;
    if (group !== undefined) this.#noteHolders(group);
    const gone = this.#goneHolders();
    if (gone.length === 0) return;
    void this.#hosted.wake('patient');
    if (group !== undefined) this.#propose(() => release(group, gone));
  }

  #hasOlderRules({ machine }: Group): boolean {
    return rulesInForce(machine.tables) < rulesInForce(this.#main.machine.tables);
  }

  async #raise(group: Group): Promise<void> {
    // A group that was just loaded may not have applied its whole log yet.
    const { kind } = await group.read();
    if (kind !== 'at' || !this.#hasOlderRules(group)) return;
    const data = { version: rulesInForce(group.machine.tables) + 1, ...buildOf(this.#main) };
    await group.propose({ type: 'raise_rules_version', data, actor: 'upgrade' }, 'control');
  }

  #noteHolders({ machine: { tables, position } }: Group): void {
    if (position.index === this.#index) return;
    this.#index = position.index;
    const holders = sealOf(tables) === undefined ? openClaimHolders(tables) : NO_HOLDERS;
    this.#holders = holders.size === 0 ? NO_HOLDERS : holders;
  }

  #goneHolders(): readonly NodeRow[] {
    const nodes = this.#main.machine.tables.of(NODES);
    return [...this.#holders].flatMap(([holder, since]) => {
      const node = nodes.get(holder);
      return node !== undefined && isGoneAfter(node, since) ? [node] : [];
    });
  }

  /** Runs one proposal at a time, in the background. A lost proposal is repeated at the next check. */
  #propose(proposal: () => Promise<void>): void {
    if (this.#isProposing) return;
    this.#isProposing = true;
    void proposal()
      .catch(this.#onError)
      .finally(() => (this.#isProposing = false));
  }
}

function isGoneAfter({ state, state_since }: NodeRow, at: number): boolean {
  return (state === 'dead' || state === 'left') && at <= state_since;
}

async function release(group: Group, gone: readonly NodeRow[]): Promise<void> {
  if (!group.isLeader) return;
  const releases = gone.map(({ node_id, state_since: gone_at }) =>
    group.propose(
      { type: 'release_node_claims', data: { node_id, gone_at }, actor: 'duty' },
      'control',
    ),
  );
  await Promise.all(releases);
}

function buildOf({ machine }: Group): { readonly build?: string } {
  const build = machine.tables.of(RULES).get('rules')?.build;
  return typeof build === 'string' ? { build } : {};
}
