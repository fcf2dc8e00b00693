/**
 * Compares three nodes of Quorate with three of etcd. Writes are pipelined to the leader over one connection: a
 * websocket for Quorate, gRPC for etcd. Reads are linearizable, and are spread over all nodes.
 */
import type { Benchmark } from '../harness/benchmark.ts';
import type { Side } from '../load/cluster-load.ts';
import { against as contest, type Contest } from '../load/contest.ts';
import { etcd, etcdVersion } from '../systems/etcd.ts';
import { keyOf, valueOf } from '../load/put.ts';
import { quorate } from '../systems/quorate.ts';
import { workload } from '../load/workload.ts';

const OURS = { found: quorate, isOurs: true } as const;
const ETCD = { found: etcd(), isOurs: false } as const;

export const STREAM: Side = {
  ...OURS,
  program: 'stream-load',
  workload: 'lock',
  connections: 1,
  spread: 'leader',
};
export const GRPC: Side = {
  ...ETCD,
  program: 'grpc-load',
  workload: 'put',
  connections: 1,
  spread: 'leader',
};
/** Several connections let etcd use several threads. */
const GRPC_OF_MANY: Side = { ...GRPC, connections: 16 };

const READ: Side = {
  ...STREAM,
  connections: 3,
  workload: 'get_lock',
  spread: 'all',
  before: { path: '/v1/commands', body: workload('lock') },
};
const RANGE: Side = {
  ...READ,
  ...ETCD,
  program: 'grpc-load',
  workload: 'range',
  before: { path: '/v3/kv/put', body: (number) => putOf(number) },
};

function putOf(number: number): object {
  const { data } = workload('put')(number);
  return { key: keyOf(data).toString('base64'), value: valueOf(data).toString('base64') };
}

function against(usual: Omit<Contest, 'version'>): Benchmark {
  return contest({ ...usual, version: etcdVersion });
}

export const AGAINST_ETCD: readonly Benchmark[] = [
  against({
    number: 'P4',
    name: 'pipelined-256',
    title: 'commands per second, 3 nodes, pipelined, 256 in flight, against etcd',
    inFlight: 256,
    rate: null,
    ours: STREAM,
    theirs: { etcd: GRPC, 'etcd over 16 connections': GRPC_OF_MANY },
    compared: 'perSecond',
    must: 2,
    goal: 3,
  }),
  against({
    number: 'P6',
    name: 'one-in-flight',
    title: 'how long one command takes, 3 nodes, one in flight, against etcd',
    inFlight: 1,
    rate: null,
    ours: STREAM,
    theirs: { etcd: GRPC },
    compared: 'p50',
    must: 1.2,
    goal: 0.95,
  }),
  against({
    number: 'P8',
    name: 'reads',
    title: 'linearizable reads per second, 3 nodes, 64 in flight, against etcd',
    inFlight: 64,
    rate: null,
    ours: READ,
    theirs: { etcd: RANGE },
    compared: 'perSecond',
    must: 1.5,
    goal: 3,
  }),
];
