/** Load on etcd over gRPC: puts or linearizable ranges, with a fixed number in flight. */
import { GrpcConnection } from './grpc-connection.ts';
import { LoadCounter, receiveOrders } from './load.ts';
import { keyOf, valueOf } from './put.ts';
import type { BenchCommand } from './workload.ts';

const counter = new LoadCounter(await receiveOrders());
const { urls, inFlight, workload } = counter.orders;
const PATH = workload === 'put' ? '/etcdserverpb.KV/Put' : '/etcdserverpb.KV/Range';

/** Encodes values shorter than 128 bytes as the protobuf fields 1, 2 and so on. */
function fields(values: readonly Buffer[]): Buffer {
  return Buffer.concat(
    values.flatMap((value, at) => [Buffer.from([((at + 1) << 3) | 2, value.length]), value]),
  );
}

function messageOf({ type, data }: BenchCommand): Buffer {
  return type === 'put' ? fields([keyOf(data), valueOf(data)]) : fields([keyOf(data)]);
}

/** Decodes the revision: the varint in field 3 of the header, which is field 1 of every response. */
function revisionOf(answer: Buffer): number {
  let [at, value, scale] = [2, 0, 1];
  const number = (): number => {
    [value, scale] = [0, 1];
    for (;;) {
      const byte = answer.readUInt8(at++);
      value += (byte & 0x7f) * scale;
      scale *= 128;
      if (byte < 128) return value;
    }
  };
  for (let tag = number(); tag >> 3 !== 3; tag = number()) number();
  return number();
}

let closed = 0;
const connections = urls.map((url, place) => {
  const connection: GrpcConnection = new GrpcConnection(url, PATH, {
    ready: () => {
      const open = Math.floor((inFlight + urls.length - 1 - place) / urls.length);
      for (let at = 0; at < open; at++) propose(connection);
    },
    answered: (ref, message) => {
      if (message === undefined) counter.refused('the call failed');
      else counter.answered(ref, revisionOf(message));
      // The connection flushes this call after it has handled all responses of the chunk.
      propose(connection);
    },
    closed: () => {
      closed += 1;
      if (closed === urls.length) counter.end();
    },
  });
  return connection;
});

function propose(connection: GrpcConnection): void {
  const { ref, command } = counter.next();
  connection.call(ref, messageOf(command));
}

for (const connection of connections) connection.open();
counter.runClock();
