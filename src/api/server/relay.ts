/**
 * `GET /v1/relay` is a websocket that carries gossip for machines that can only make outbound connections. Each message
 * is one encrypted packet. The encryption proves that the machine belongs to the fleet, so the route requires no token.
 * A node in `http` mode does not serve the route.
 */
import type { FastifyInstance, FastifyReply } from 'fastify';
import type { WebSocket } from 'ws';
import { STREAM_BYTES_MAX } from '../../protocols/swim/core/codec.ts';
import type { RelayLink } from '../../protocols/swim/network.ts';
import type { ServedNode } from '../state/served-node.ts';

export const RELAY_ROUTE = '/v1/relay';

/**
 * Adds the route. Must be called after the websocket plugin is registered.
 * @param refuse responds to a request that is not a websocket upgrade
 */
export function serveRelay(
  server: FastifyInstance,
  { swim }: ServedNode,
  refuse: (reply: FastifyReply) => FastifyReply,
): void {
  if (swim.config.mode === 'http') return;
  void server.register((scope, _options, done) => {
    scope.route({
      method: 'GET',
      url: RELAY_ROUTE,
      config: { role: null },
      handler: (_request, reply) => refuse(reply),
      wsHandler: (socket) => {
        if (swim.gossip === undefined) socket.terminate();
        else swim.gossip.accept(relayLink(socket));
      },
    });
    done();
  });
}

/** Wraps either end of the websocket as a relay link. Like UDP, the link drops packets if the receiver is too slow. */
export function relayLink(socket: WebSocket): RelayLink {
  // Errors can be ignored because a `close` event follows each of them.
  socket.on('error', () => undefined);
  return {
    listen: (onPacket, onClose) => void socket.on('message', onPacket).on('close', onClose),
    send: (packet) => {
      if (socket.readyState === socket.OPEN && socket.bufferedAmount < STREAM_BYTES_MAX)
        socket.send(packet);
    },
    close: () => socket.terminate(),
  };
}
