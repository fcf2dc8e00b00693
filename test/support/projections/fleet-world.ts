/** A queue with registered machines, under the newest rules unless a version is given. */
import { type NodeRow, NODES } from '../../../src/projections/nodes/node-table.ts';
import { QueueWorld } from './queue-world.ts';

export class FleetWorld extends QueueWorld {
  #added = 0;

  constructor(machines: readonly string[], rules?: number) {
    super();
    this.raiseRules(rules);
    for (const node_id of machines) this.register(node_id);
  }

  register(node_id: string): this {
    this.do('register_node', { node_id, worker: {}, reports: true });
    return this;
  }

  observe(node_id: string, event: string): this {
    this.do('node_membership_event', { events: [{ node_id, event, source: 'http' }] });
    return this;
  }

  node(node_id: string): NodeRow {
    return this.tables.of(NODES).get(node_id)!;
  }

  /** Adds new items and returns their ids. */
  addMany(count: number, columns: object = {}): readonly string[] {
    const ids = Array.from({ length: count }, () => `item-${++this.#added}`);
    this.add(ids, columns);
    return ids;
  }

  /** The machine claims each item by its id and fails it. */
  fail(node_id: string, ids: readonly string[], failure: object = {}): this {
    for (const work_id of ids) {
      const token = this.take(work_id, node_id);
      this.do('fail_work', { work_id, token, delay_seconds: 0, ...failure });
    }
    return this;
  }

  /** The machine claims each item by its id and completes it. */
  complete(node_id: string, ids: readonly string[]): this {
    for (const work_id of ids)
      this.do('complete_work', { work_id, token: this.take(work_id, node_id) });
    return this;
  }

  /** Lets time pass, and applies the duties until none is due. */
  settle(milliseconds = 0): this {
    this.pass(milliseconds);
    for (let round = 0; this.duties().length > 0; round++)
      if (round === 100) throw new Error('the duties make no progress');
    return this;
  }
}
