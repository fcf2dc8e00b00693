/** Translates a workload command into an HTTP request for Quorate or for etcd's JSON gateway. */
import { keyOf, valueOf } from './put.ts';
import type { BenchCommand } from './workload.ts';

export interface HttpRequest {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  /** JSON, or empty for a request without a body. */
  readonly body: string;
}

const REQUESTS: Readonly<Record<string, (data: BenchCommand['data']) => HttpRequest>> = {
  get_lock: ({ name }) => ({ method: 'GET', path: `/v1/locks/${String(name)}`, body: '' }),
  put: (data) => postRequest('/v3/kv/put', toBase64({ key: keyOf(data), value: valueOf(data) })),
};

/** These match the index (etcd's revision) and the term in a response. */
const INDEX = /"(?:index|revision)":"?(\d+)/;
const TERM = /"(?:raft_)?term":"?(\d+)/;

export function requestOf(command: BenchCommand): HttpRequest {
  return REQUESTS[command.type]?.(command.data) ?? postRequest('/v1/commands', command);
}

export function indexIn(response: string): number {
  return Number(INDEX.exec(response)?.[1]);
}

export function termIn(response: string): number {
  return Number(TERM.exec(response)?.[1]);
}

function postRequest(path: string, body: object): HttpRequest {
  return { method: 'POST', path, body: JSON.stringify(body) };
}

/** Bytes are base64 in the JSON of protobuf. */
function toBase64(fields: Readonly<Record<string, Buffer>>): object {
  return Object.fromEntries(
    Object.entries(fields).map(([name, bytes]) => [name, bytes.toString('base64')]),
  );
}
