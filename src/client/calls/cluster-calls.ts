/**
 * Operator calls for the cluster. Reads and snapshots apply to the node in use. They are not retried, because a retry
 * would hide that node's response. Changes are executed by the leader, regardless of which node receives them.
 */
import type { Ready } from '../../api/responses/log.ts';
import type { GroupRaftStatus, Membership, RaftStatus } from '../../api/responses/raft.ts';
import type { Status } from '../../api/responses/service.ts';
import type { Upgrade } from '../../api/responses/upgrade.ts';
import type { Call, CallOptions } from '../connection/call.ts';
import type { Requests } from '../connection/requests.ts';

export class ClusterCalls {
  readonly #requests: Requests;

  constructor(requests: Requests) {
    this.#requests = requests;
  }

  /** Returns the status of the node in use. */
  status(options?: CallOptions): Promise<Status> {
    return this.#get('/status', {}, options);
  }

  /**
   * Checks that the node in use accepts all commands.
   * @throws QuorateError with the reason if it does not.
   */
  ready(options?: CallOptions): Promise<Ready> {
    return this.#get('/readyz', {}, options);
  }

  /** Returns this node's view of the leader, the members and the followers' progress. */
  raft(options?: CallOptions): Promise<RaftStatus> {
    return this.#get('/v1/raft', {}, options);
  }

  /** Like `raft`, for one group. Loads the group if it is unloaded. */
  raftOf(group: string, options?: CallOptions): Promise<GroupRaftStatus> {
    return this.#get('/v1/raft', { group }, options);
  }

  /** Takes a snapshot on this node. */
  snapshot(options?: CallOptions): Promise<{ readonly index: number }> {
    const call = { method: 'POST', path: '/v1/raft/snapshot', body: {}, isKeyless: true } as const;
    return this.#requests.json(call, { retry: false, ...options });
  }

  /** Sets the voters. If `learners` is omitted, it defaults to the current learners that do not become voters. */
  setVoters(
    members: { readonly voters: readonly string[]; readonly learners?: readonly string[] },
    options?: CallOptions,
  ): Promise<Membership> {
    return this.#change('PUT', '/v1/voters', members, options);
  }

  /** Transfers leadership to the given voter, or by default to the most up-to-date voter. */
  transfer(to?: string, options?: CallOptions): Promise<Membership> {
    return this.#change('POST', '/v1/raft/transfer', { to }, options);
  }

  /** Returns the active rules version and the newest version that each node supports. */
  upgrade(options?: CallOptions): Promise<Upgrade> {
    return this.#requests.json({ method: 'GET', path: '/v1/upgrade' }, options);
  }

  /** Activates the newest rules version. Afterwards no node can be downgraded to the previous release. */
  finishUpgrade(options?: CallOptions): Promise<Upgrade> {
    return this.#change('POST', '/v1/upgrade', {}, options);
  }

  #change<Answer>(
    method: 'POST' | 'PUT',
    path: string,
    body: object,
    options?: CallOptions,
  ): Promise<Answer> {
    return this.#requests.json({ method, path, body, isKeyless: true }, options);
  }

  #get<Answer>(
    path: string,
    query: NonNullable<Call['query']>,
    options?: CallOptions,
  ): Promise<Answer> {
    return this.#requests.json({ method: 'GET', path, query }, { retry: false, ...options });
  }
}
