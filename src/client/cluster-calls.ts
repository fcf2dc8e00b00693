/**
 * The cluster, for its operators. Reads and snapshots are of the node in use, and are not repeated, since that would hide
 * what this node answers. Changes are carried out by the leader, whichever node is asked.
 */
import type { Ready } from '../api/responses/log.ts';
import type { GroupRaftStatus, Membership, RaftStatus } from '../api/responses/raft.ts';
import type { Status } from '../api/responses/service.ts';
import type { Upgrade } from '../api/responses/upgrade.ts';
import type { Call, CallOptions, Requests } from './requests.ts';

export class ClusterCalls {
  readonly #requests: Requests;

  constructor(requests: Requests) {
    this.#requests = requests;
  }

  /** The state of this node. */
  status(options?: CallOptions): Promise<Status> {
    return this.#get('/status', {}, options);
  }

  /** Whether this node takes every command. @throws QuorateError where it does not, with the reason */
  ready(options?: CallOptions): Promise<Ready> {
    return this.#get('/readyz', {}, options);
  }

  /** The leader and the members as this node sees them, and how far the followers are. */
  raft(options?: CallOptions): Promise<RaftStatus> {
    return this.#get('/v1/raft', {}, options);
  }

  /** The same of one group. If it rests, it is brought into memory for this. */
  raftOf(group: string, options?: CallOptions): Promise<GroupRaftStatus> {
    return this.#get('/v1/raft', { group }, options);
  }

  /** Takes a snapshot on this node. */
  snapshot(options?: CallOptions): Promise<{ readonly index: number }> {
    const call = { method: 'POST', path: '/v1/raft/snapshot', body: {}, isKeyless: true } as const;
    return this.#requests.json(call, { retry: false, ...options });
  }

  /** Sets who votes. Left out, `learners` are those of before that do not vote now. */
  setVoters(
    members: { readonly voters: readonly string[]; readonly learners?: readonly string[] },
    options?: CallOptions,
  ): Promise<Membership> {
    return this.#change('PUT', '/v1/voters', members, options);
  }

  /** Hands leadership to a voter, or to the one that is furthest. */
  transfer(to?: string, options?: CallOptions): Promise<Membership> {
    return this.#change('POST', '/v1/raft/transfer', { to }, options);
  }

  /** The rules version in force, and the newest one that each node supports. */
  upgrade(options?: CallOptions): Promise<Upgrade> {
    return this.#requests.json({ method: 'GET', path: '/v1/upgrade' }, options);
  }

  /** Puts the newest rules version in force. No node can go back to the last release then. */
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
