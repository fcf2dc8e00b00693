/**
 * `GET /v1/relay`: the websocket by which a machine that can only dial out takes part in gossip. Each message is one sealed packet.
 * The seal proves that the machine belongs to the fleet, so the route asks for no token. A node in the mode `http` does not have it.
 */
import type { FastifyInstance, FastifyReply } from 'fastify';
import type { WebSocket } from 'ws';
import { STREAM_BYTES_MAX } from '../../protocols/swim/core/codec.ts';
import type { RelayLink } from '../../protocols/swim/network.ts';
import type { ServedNode } from '../state/served-node.ts';

export const RELAY_ROUTE = '/v1/relay';

/** Adds the route, behind the plugin that upgrades. @param refuse answers a request that is no upgrade */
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

/** Either end of the websocket. Like UDP, it drops packets that the other side does not take in time. */
export function relayLink(socket: WebSocket): RelayLink {
  // `close` follows every error.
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
