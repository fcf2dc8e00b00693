/**
 * P4–P8: three of our nodes against three of etcd. Pipelined writes go to the leader of either over one connection: a
 * websocket here, gRPC there. Over HTTP both have the same client, which is what etcd's JSON gateway is for. Reads are
 * linearizable and go to all nodes alike.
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
/** Go serves many connections with many threads. */
const GRPC_OF_MANY: Side = { ...GRPC, connections: 16 };

const HTTP: Side = { ...STREAM, program: 'http-load', connections: null };
const GATEWAY: Side = { ...HTTP, ...ETCD, workload: 'put' };

const READ: Side = {
  ...HTTP,
  workload: 'get_lock',
  spread: 'all',
  before: { path: '/v1/commands', body: workload('lock') },
};
const RANGE: Side = {
  ...READ,
  ...ETCD,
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

function pipelined(inFlight: number): Benchmark {
  return against({
    number: 'P4',
    name: `pipelined-${inFlight}`,
    title: `commands per second, 3 nodes, pipelined, ${inFlight} in flight, against etcd`,
    inFlight,
    rate: null,
    ours: STREAM,
    theirs: { etcd: GRPC, 'etcd over 16 connections': GRPC_OF_MANY },
    compared: 'perSecond',
    must: 2,
    goal: 3,
  });
}

export const AGAINST_ETCD: readonly Benchmark[] = [
  pipelined(64),
  pipelined(256),
  against({
    number: 'P5',
    name: 'http-3',
    title: 'commands per second, 3 nodes, HTTP, 64 connections to the leader, against etcd',
    inFlight: 64,
    rate: null,
    ours: HTTP,
    theirs: { 'etcd by its JSON gateway': GATEWAY },
    compared: 'perSecond',
    must: 1,
    goal: 1.5,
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
    number: 'P7',
    name: 'open-loop',
    title: 'p99 at 5 000 commands a second, 3 nodes, from the moment each was due, against etcd',
    inFlight: 1,
    rate: 5_000,
    // Each command stands for itself: what is due does not wait for what came of an earlier one.
    ours: { ...STREAM, workload: 'retake_lock' },
    theirs: { etcd: GRPC },
    compared: 'p99',
    must: 1,
    goal: 0.5,
  }),
  against({
    number: 'P8',
    name: 'http-reads',
    title: 'linearizable reads per second, 3 nodes, HTTP, 64 connections, against etcd',
    inFlight: 64,
    rate: null,
    ours: READ,
    theirs: { 'etcd by its JSON gateway': RANGE },
    compared: 'perSecond',
    must: 1.5,
    goal: 3,
  }),
  against({
    number: 'P8',
    name: 'reads',
    title: 'linearizable reads per second, 3 nodes, 64 in flight, against etcd',
    inFlight: 64,
    rate: null,
    ours: { ...READ, program: 'stream-load', connections: 3 },
    theirs: { etcd: { ...RANGE, program: 'grpc-load', connections: 3 } },
    compared: 'perSecond',
    must: 1.5,
    goal: 3,
  }),
];
