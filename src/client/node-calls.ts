/** The nodes of the fleet: each method is one command or one read of the service. */
import {
  type Calls,
  type ListOptions,
  path,
  type ReadOptions,
  type WriteOptions,
} from './calls.ts';
import type { CallOptions } from './requests.ts';
import type {
  FleetNode,
  HeardReport,
  ListedNode,
  NewNode,
  NodeEvent,
  NodeReport,
  Page,
  Written,
} from './types.ts';

interface NodeListing {
  readonly state?: FleetNode['state'];
}

export class NodeCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Makes a node known, or says anew what it has. */
  register(node: NewNode, options?: WriteOptions): Promise<Written> {
    return this.#propose('register_node', node, options);
  }

  /** Says that a registered node is alive, and how loaded it is. The answer says when to report again. */
  report(node_id: string, report: NodeReport, options?: CallOptions): Promise<HeardReport> {
    return this.#calls.post(path`/v1/nodes/${node_id}/heartbeat`, report, options);
  }

  /** Gives the node no new work; its holders are told to finish what they have. */
  drain(node_id: string, options?: WriteOptions): Promise<Written> {
    return this.#propose('drain_node', { node_id }, options);
  }

  /** Lets a drained node take work again. */
  undrain(node_id: string, options?: WriteOptions): Promise<Written> {
    return this.#propose('undrain_node', { node_id }, options);
  }

  /** @returns undefined where no such node is registered */
  get(node_id: string, options?: ReadOptions): Promise<FleetNode | undefined> {
    return this.#calls.find(path`/v1/nodes/${node_id}`, options);
  }

  list(which: NodeListing = {}, options?: ListOptions): Promise<Page<ListedNode>> {
    return this.#calls.page('/v1/nodes', { ...which }, options);
  }

  /** Every node, however many pages the list has. */
  each(which: NodeListing = {}, options?: ListOptions): AsyncGenerator<ListedNode> {
    return this.#calls.each('/v1/nodes', { ...which }, options);
  }

  /** What happened to a node, newest first. */
  history(node_id: string, options?: ListOptions): Promise<Page<NodeEvent>> {
    return this.#calls.page(path`/v1/nodes/${node_id}/history`, {}, options);
  }

  #propose(type: string, data: object, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('POST', '/v1/commands', { type, data }, options);
  }
}
