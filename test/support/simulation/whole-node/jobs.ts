/** Creates, writes to and ends job groups during the fault phase. */
import type { Command } from '../../../../src/log/format/command.ts';
import { type GroupRow, GROUPS } from '../../../../src/projections/groups/group-table.ts';
import { SEALED_LOGS, type SealedLogRow } from '../../../../src/projections/groups/sealed-logs.ts';
import type { Chance } from '../raft-core/chance.ts';
import type { Running, SimulatedNode } from './node.ts';
import type { Cluster } from './cluster.ts';

const TIMEOUT_MS = 2_500;
const JOBS_AT_ONCE = 2;
const WRITES = 6;

export class Jobs {
  readonly #cluster: Cluster;
  readonly #chance: Chance;
  readonly #served = new Set<string>();
  readonly #asking = new Set<string>();
  #stopped = false;
  #made = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#chance = cluster.chance.named('jobs');
    if (!cluster.plan.jobs) return;
    for (let one = 0; one < JOBS_AT_ONCE; one += 1) void this.#run(`worker-${one}`);
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Returns the recovery conditions that the job groups do not meet yet. */
  missing(): readonly string[] {
    const living = this.#living();
    const wanted = new Set(
      [...living, ...this.#sealed()].map(({ id, incarnation }) => `${id}@${incarnation}`),
    );
    const left = this.#cluster.nodes.flatMap(({ id: node, running }) =>
      (running?.log.groups() ?? [])
        .filter(({ id, incarnation }) => id !== 'main' && !wanted.has(`${id}@${incarnation}`))
        .map(({ id }) => `${node} still has ${id}`),
    );
    return [...left, ...this.#unserved(living)];
  }

  #sealed(): readonly SealedLogRow[] {
    const main = this.#cluster.leader?.running?.main;
    return main === undefined ? [] : [...main.machine.tables.of(SEALED_LOGS).rows()];
  }

  #living(): readonly GroupRow[] {
    const tables = this.#cluster.leader?.running?.main.machine.tables;
    const rows = tables === undefined ? [] : [...tables.of(GROUPS).rows()];
    return rows.filter(({ state }) => state === 'founded');
  }

  /**
   * Lists the live groups that have not served a new write. Skipped after membership changes, which may cost a group
   * its quorum.
   */
  #unserved(living: readonly GroupRow[]): readonly string[] {
    const { plan } = this.#cluster;
    if (plan.happenings.some(({ fault }) => fault === 'membership')) return [];
    const unserved = living.filter(({ id }) => !this.#served.has(id));
    for (const { id } of unserved) if (!this.#asking.has(id)) void this.#serve(id);
    return unserved.map(({ id }) => `no fresh write in ${id}`);
  }

  async #serve(job: string): Promise<void> {
    this.#asking.add(job);
    const data = { name: 'fresh', owner: 'recovery', ttl_seconds: 2 };
    if (await this.#ask(job, { type: 'acquire_lock', data, actor: 'recovery' }))
      this.#served.add(job);
    this.#asking.delete(job);
  }

  async #run(worker: string): Promise<void> {
    await this.#cluster.sleep(this.#chance.between(1_000, 3_000));
    while (!this.#stopped) {
      this.#made += 1;
      const job = `job/${this.#made}`;
      await this.#retry({ type: 'create_group', data: { id: job, kind: 'job' }, actor: worker });
      for (let write = 0; write < WRITES && !this.#stopped; write += 1) {
        const data = { name: `lock-${write % 3}`, owner: worker, ttl_seconds: 2 };
        await this.#ask(job, { type: 'acquire_lock', data, actor: worker });
        await this.#cluster.sleep(this.#chance.between(20, 800));
      }
      if (this.#chance.happens(0.5))
        await this.#ask(job, { type: 'seal', data: {}, actor: worker });
      else await this.#retry({ type: 'destroy_group', data: { id: job }, actor: worker });
      await this.#cluster.sleep(this.#chance.between(200, 2_000));
    }
  }

  async #retry(command: Command): Promise<void> {
    for (let attempt = 0; attempt < 5 && !this.#stopped; attempt += 1) {
      if (await this.#ask('main', command)) return;
      await this.#cluster.sleep(300);
    }
  }

  /** Proposes a command at a random node. Returns whether it was answered in time. */
  #ask(group: string, command: Command): Promise<boolean> {
    const node = this.#chance.pick(this.#cluster.nodes);
    return new Promise((resolve) => {
      this.#cluster.loop.after(TIMEOUT_MS, () => resolve(false));
      const { serving } = node;
      if (serving === undefined) return;
      node.life.run(() => {
        void this.#propose(node, serving, group, command).then((isAnswered) => {
          if (isAnswered) resolve(true);
        });
      });
    });
  }

  async #propose(
    node: SimulatedNode,
    { main, groups }: Running,
    name: string,
    command: Command,
  ): Promise<boolean> {
    const group = name === 'main' ? main : await groups.group(name);
    const rule = group?.machine.command(command.type);
    if (group === undefined || rule === undefined) return false;
    const data = rule.schema.parse(command.data);
    const answer = await group.propose({ ...command, data }, rule.traffic);
    this.#cluster.story.figures.count(`${name === 'main' ? 'main' : 'job'} ${answer.kind}`);
    this.#cluster.answered(node, command, answer, group.id);
    this.#cluster.note(() => `${command.type} in ${name} at ${node.id}: ${JSON.stringify(answer)}`);
    return answer.kind === 'answered';
  }
}
