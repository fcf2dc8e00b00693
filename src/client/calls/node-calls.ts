/** Client methods for fleet nodes. Each method sends one command or one read. */
import type { CallOptions } from '../connection/call.ts';
import {
  type Calls,
  type ListOptions,
  path,
  type ReadOptions,
  type WriteOptions,
} from './calls.ts';
import type {
  FleetNode,
  NodeReportResponse,
  ListedNode,
  NewNode,
  NodeEvent,
  NodeReport,
  Page,
  Written,
} from './types.ts';
import type { Watch, WatchOptions } from './watch.ts';

interface NodeListing {
  readonly state?: FleetNode['state'];
}

export class NodeCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Registers a node, or updates its registration. */
  register(node: NewNode, options?: WriteOptions): Promise<Written> {
    return this.#propose('register_node', node, options);
  }

  /** Sends a heartbeat with the load of a registered node. The response specifies when to report again. */
  report(node_id: string, report: NodeReport, options?: CallOptions): Promise<NodeReportResponse> {
    return this.#calls.post(path`/v1/nodes/${node_id}/heartbeat`, report, options);
  }

  /** Stops giving work to the node, and instructs its workers to finish their current items. */
  drain(node_id: string, options?: WriteOptions): Promise<Written> {
    return this.#propose('drain_node', { node_id }, options);
  }

  /** Lets a drained node take work again. */
  undrain(node_id: string, options?: WriteOptions): Promise<Written> {
    return this.#propose('undrain_node', { node_id }, options);
  }

  /** Lets a benched or slowed node take work again, and forgets its failures. */
  unbench(node_id: string, options?: WriteOptions): Promise<Written> {
    return this.#propose('unbench_node', { node_id }, options);
  }

  /** Returns the node, or undefined if it is not registered. */
  get(node_id: string, options?: ReadOptions): Promise<FleetNode | undefined> {
    return this.#calls.find(path`/v1/nodes/${node_id}`, options);
  }

  list(which: NodeListing = {}, options?: ListOptions): Promise<Page<ListedNode>> {
    return this.#calls.page('/v1/nodes', { ...which }, options);
  }

  /** Iterates over the nodes on all pages. */
  each(which: NodeListing = {}, options?: ListOptions): AsyncGenerator<ListedNode> {
    return this.#calls.each('/v1/nodes', { ...which }, options);
  }

  /** Yields the nodes, and then each change. */
  watch(which: NodeListing = {}, options?: WatchOptions): Watch<ListedNode> {
    return this.#calls.watch('/v1/nodes', { ...which }, options);
  }

  /** Returns a page of the node's events, newest first. */
  history(node_id: string, options?: ListOptions): Promise<Page<NodeEvent>> {
    return this.#calls.page(path`/v1/nodes/${node_id}/history`, {}, options);
  }

  #propose(type: string, data: object, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('POST', '/v1/commands', { type, data }, options);
  }
}
