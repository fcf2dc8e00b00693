/**
 * `GET /v1/peers` is a websocket for peers that can reach only the HTTP port. The peer transport defines its protocol
 * and authenticates the peer.
 *
 * ```
 *  peer ── upgrade ─▶ addressed to this node? ─▶ passed to the transport, which checks the secret
 * ```
 *
 * A standalone node does not serve this path.
 *
 * A node with certificates but without a `CLUSTER_SECRET` does not serve it either. A websocket on the HTTP port
 * presents no client certificate, and behind a tunnel every caller appears to be local.
 */
import type { FastifyInstance, FastifyReply } from 'fastify';
import type { ServedNode } from '../state/served-node.ts';
import { NOT_AN_UPGRADE } from '../stream/stream.ts';
import type { Problem } from '../wire/problem.ts';

export const PEERS_PATH = '/v1/peers';

/** Adds the route. Must be called after the websocket plugin is registered. The transport closes the connections. */
export function servePeers(
  server: FastifyInstance,
  { peering }: ServedNode,
  refuse: (found: Problem, reply: FastifyReply) => FastifyReply,
): void {
  const accept = peering === undefined ? undefined : peering.accept;
  if (accept === undefined) return;
  void server.register((scope, _options, done) => {
    scope.route({
      method: 'GET',
      url: PEERS_PATH,
      handler: (_request, reply) => refuse(NOT_AN_UPGRADE, reply),
      wsHandler: (socket, { ip }) => accept(socket, ip),
    });
    done();
  });
}
