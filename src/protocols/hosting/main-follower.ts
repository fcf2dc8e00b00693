/**
 * Copies shared state from `main` into another group. Rules read only the tables of their own group, so the state must
 * be written to that group's log.
 *
 * ```
 *  main has a newer rules version ──── the group gets a request ─▶ raise_rules_version
 *  a claim holder is dead or has left ─── the group is loaded ───▶ release_node_claims, by its leader
 * ```
 *
 * `job-follower.ts` adds the commands of rules version 3.
 */
import { decodeEntry } from '../../log/format/command.ts';
import { type GroupRow, liveGroup } from '../../projections/groups/group-table.ts';
import { openClaimHolders } from '../../projections/groups/release-claims.ts';
import { sealOf } from '../../projections/groups/seal.ts';
import type { Duty } from '../../projections/state-machine/projection.ts';
import { RULES, rulesInForce, type RulesRow } from '../../projections/state-machine/rules.ts';
import { NODES, type NodeRow } from '../../projections/nodes/node-table.ts';
import type { Group } from '../group/group.ts';
import type { HostedGroup } from './hosted-group.ts';
import {
  digestJobs,
  dueFleetChanges,
  dueFollowJob,
  dueSeal,
  type Followed,
  type JobsDigest,
} from './job-follower.ts';

const NO_HOLDERS: ReadonlyMap<string, number> = new Map();

/** There is one instance per group. It is kept while the group is unloaded. */
export class MainFollower {
  readonly #main: Group;
  readonly #hosted: HostedGroup;
  readonly #onError: (error: unknown) => void;
  /** Maps each claim holder to the time since which it has held claims, as of the entry `#index`. */
  #holders = NO_HOLDERS;
  /** Undefined until the group was loaded, and once it is sealed. */
  #jobs: JobsDigest | undefined;
  /** The gone nodes whose claims the group has released. They are all in the `nodes` table, which bounds the set. */
  #absent: Set<string> | undefined;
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
   * Proposes what the group lacks, and loads it for that if necessary. Call this once per round, before the group may
   * be unloaded.
   */
  follow(): void {
    const { group } = this.#hosted;
    const row = this.#row();
    if (row === undefined) return;
    if (group !== undefined) this.#note(group, row);
    const jobs = this.#jobs;
    if (jobs !== undefined) this.#act({ main: this.#main.machine.tables, row, jobs }, group);
  }

  #row(): GroupRow | undefined {
    const { id, incarnation } = this.#hosted.id;
    const row = liveGroup(this.#main.machine.tables, id);
    return row?.incarnation === incarnation ? row : undefined;
  }

  #act(followed: Followed, group: Group | undefined): void {
    const releases = this.#dueReleases();
    const stops = [...dueFollowJob(followed), ...dueSeal(followed, this.#main.now())];
    const urgent = releases.length + stops.length + this.#takeReturned();
    if (urgent > 0) void this.#hosted.wake('patient');
    if (group?.isLeader === true)
      this.#lead(group, releases, [...dueFleetChanges(followed), ...stops]);
  }

  /** @param newer duties that need rules version 3. `main` has that version if there are any. */
  #lead(group: Group, releases: readonly Duty[], newer: readonly Duty[]): void {
    const duties = [...releases, ...newer];
    if (duties.length === 0) return;
    if (newer.length === 0 || this.followRules(group))
      this.#propose(() => proposeAll(group, duties));
  }

  #hasOlderRules({ machine }: Group): boolean {
    return rulesInForce(machine.tables) < rulesInForce(this.#main.machine.tables);
  }

  async #raise(group: Group): Promise<void> {
    // A group that was just loaded may not have applied its whole log yet.
    const { kind } = await group.read();
    if (kind !== 'at' || !this.#hasOlderRules(group)) return;
    const data = { version: rulesInForce(group.machine.tables) + 1, ...buildOf(this.#main) };
    const actor = await upgraderOf(this.#main);
    await group.propose({ type: 'raise_rules_version', data, actor }, 'control');
  }

  #note({ machine: { tables, position } }: Group, row: GroupRow): void {
    if (position.index === this.#index) return;
    this.#index = position.index;
    this.#jobs = sealOf(tables) === undefined ? digestJobs(tables, row) : undefined;
    const holders = openClaimHolders(tables);
    this.#holders = holders.size === 0 ? NO_HOLDERS : holders;
  }

  #dueReleases(): readonly Duty[] {
    const nodes = this.#main.machine.tables.of(NODES);
    return [...this.#holders].flatMap(([node_id, since]) => {
      const node = nodes.get(node_id);
      if (node === undefined || !isGoneAfter(node, since)) return [];
      (this.#absent ??= new Set()).add(node_id);
      return [{ type: 'release_node_claims', data: { node_id, gone_at: node.state_since } }];
    });
  }

  /** Removes the absent nodes that have returned or that `main` has forgotten, and returns their number. */
  #takeReturned(): number {
    if (this.#absent === undefined) return 0;
    const nodes = this.#main.machine.tables.of(NODES);
    const back = [...this.#absent].filter((node_id) => !isGone(nodes.get(node_id)));
    for (const node_id of back) this.#absent.delete(node_id);
    return back.length;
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

function isGone(node: NodeRow | undefined): boolean {
  return node?.state === 'dead' || node?.state === 'left';
}

function isGoneAfter(node: NodeRow, at: number): boolean {
  return isGone(node) && at <= node.state_since;
}

async function proposeAll(group: Group, duties: readonly Duty[]): Promise<void> {
  await Promise.all(duties.map((duty) => group.propose({ ...duty, actor: 'duty' }, 'control')));
}

/** Returns the actor who put the rules version of `main` in force, or `upgrade` if this node lacks that entry. */
async function upgraderOf({ machine, history }: Group): Promise<string> {
  const { raised_index } = machine.tables.of(RULES).get('rules') as RulesRow;
  const recorded = await history.entry(raised_index).catch(() => undefined);
  return (recorded && decodeEntry(recorded.frame).actor) ?? 'upgrade';
}

function buildOf({ machine }: Group): { readonly build?: string } {
  const build = machine.tables.of(RULES).get('rules')?.build;
  return typeof build === 'string' ? { build } : {};
}
