/** Runs inside a namespace. Forwards the connections of the listener that it receives to a loopback port there. */
import { connect, type Server, type Socket } from 'node:net';

const port = Number(process.argv[2]);

process.on('disconnect', () => process.exit());
process.on('message', (_message: unknown, server: Server) => {
  server.on('connection', forward);
  process.send?.('open');
});

function forward(outside: Socket): void {
  const inside = connect(port, '127.0.0.1');
  relay(outside, inside);
  relay(inside, outside);
}

/** Forwards data and resets in one direction. */
function relay(from: Socket, to: Socket): void {
  from.pipe(to);
  from.on('error', () => to.resetAndDestroy());
}
