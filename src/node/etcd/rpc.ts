/**
 * The gRPC methods of etcd that Quorate calls, with only the fields that it uses. The field numbers are those of
 * `etcdserverpb` in etcd 3.4, which later versions keep. Keys are declared as strings, which have the encoding of bytes.
 *
 * The definition is a string, so that the bundle needs no file beside it.
 */
import protobuf from 'protobufjs';

const { root } = protobuf.parse(`
  syntax = "proto3";

  message Empty {}
  message Header { uint64 cluster_id = 1; int64 revision = 3; }
  message KeyValue { string key = 1; bytes value = 5; }

  message RangeRequest { string key = 1; string end = 2; int64 limit = 3; int64 revision = 4; }
  message RangeResponse { Header header = 1; repeated KeyValue kvs = 2; }
  message PutRequest { string key = 1; bytes value = 2; int64 lease = 3; }
  message DeleteRequest { string key = 1; string end = 2; }

  // The default comparison is equality.
  message Compare {
    int32 target = 2;
    string key = 3;
    oneof expected { int64 create_revision = 5; bytes value = 7; }
  }
  message RequestOp {
    oneof request { RangeRequest get = 1; PutRequest put = 2; DeleteRequest delete = 3; }
  }
  message ResponseOp { RangeResponse get = 1; }
  message TxnRequest {
    repeated Compare conditions = 1;
    repeated RequestOp success = 2;
    repeated RequestOp failure = 3;
  }
  message TxnResponse { bool succeeded = 2; repeated ResponseOp responses = 3; }

  message GrantRequest { int64 ttl = 1; }
  message LeaseRequest { int64 id = 1; }
  message LeaseResponse { int64 id = 2; int64 ttl = 3; }

  message WatchCreate { string key = 1; string end = 2; }
  message WatchRequest { WatchCreate create = 1; }
  message Event { int32 type = 1; KeyValue kv = 2; }
  message WatchResponse {
    bool created = 3;
    bool canceled = 4;
    string cancel_reason = 6;
    repeated Event events = 11;
  }

  message StatusResponse {
    string version = 2;
    int64 db_size = 3;
    repeated string errors = 8;
    int64 db_size_in_use = 9;
  }

  message AuthenticateRequest { string name = 1; string password = 2; }
  message AuthenticateResponse { string token = 2; }
`);

/** The values of `Compare.target`. */
export const TARGET = { createRevision: 1, value: 3 } as const;
/** The value of `Event.type` for a deletion. */
export const DELETED = 1;

/** A 64-bit integer in decimal. */
type Int64 = string;

interface KeyValue {
  readonly key: string;
  readonly value: Uint8Array;
}

export interface RangeResponse {
  readonly header: { readonly clusterId: Int64; readonly revision: Int64 };
  readonly kvs: readonly KeyValue[];
}

interface TxnResponse {
  readonly succeeded: boolean;
  readonly responses: readonly { readonly get: RangeResponse | null }[];
}

interface LeaseResponse {
  readonly id: Int64;
  readonly ttl: Int64;
}

export interface WatchResponse {
  readonly created: boolean;
  readonly canceled: boolean;
  readonly cancelReason: string;
  readonly events: readonly { readonly type: number; readonly kv: KeyValue }[];
}

interface StatusResponse {
  readonly version: string;
  readonly dbSize: Int64;
  readonly dbSizeInUse: Int64;
  readonly errors: readonly string[];
}

export interface Method<Response> {
  readonly path: string;
  readonly encode: (request: object) => Buffer;
  readonly decode: (bytes: Buffer) => Response;
}

function method<Response>(name: string, request: string, response: string): Method<Response> {
  const [sent, received] = [root.lookupType(request), root.lookupType(response)];
  return {
    path: `/etcdserverpb.${name}`,
    // In Node.js, the writer returns a Buffer.
    encode: (message) => sent.encode(message).finish() as Buffer,
    decode: (bytes) =>
      received.toObject(received.decode(bytes), { longs: String, defaults: true }) as Response,
  };
}

export const RPC = {
  range: method<RangeResponse>('KV/Range', 'RangeRequest', 'RangeResponse'),
  txn: method<TxnResponse>('KV/Txn', 'TxnRequest', 'TxnResponse'),
  grant: method<LeaseResponse>('Lease/LeaseGrant', 'GrantRequest', 'LeaseResponse'),
  revoke: method<object>('Lease/LeaseRevoke', 'LeaseRequest', 'Empty'),
  /** A stream in both directions. With one request and one response, it can be called like the other methods. */
  keepAlive: method<LeaseResponse>('Lease/LeaseKeepAlive', 'LeaseRequest', 'LeaseResponse'),
  watch: method<WatchResponse>('Watch/Watch', 'WatchRequest', 'WatchResponse'),
  status: method<StatusResponse>('Maintenance/Status', 'Empty', 'StatusResponse'),
  authenticate: method<{ readonly token: string }>(
    'Auth/Authenticate',
    'AuthenticateRequest',
    'AuthenticateResponse',
  ),
};
