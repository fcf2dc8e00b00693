/**
 * The connection to one member of etcd, with its login. Each member has a channel of its own, because one channel with
 * several addresses stays with a member that is frozen.
 */
import { isIP } from 'node:net';
import { checkServerIdentity, createSecureContext } from 'node:tls';
import {
  type ChannelCredentials,
  type ChannelOptions,
  Client,
  type ClientDuplexStream,
  type ClientUnaryCall,
  credentials,
  Metadata,
  status,
} from '@grpc/grpc-js';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { EtcdTls } from '../../config/tls-files.ts';
import { EtcdError } from '../../protocols/etcd/etcd-store.ts';
import { CallError, type Failure, isRefusal } from './call-error.ts';
import { type Method, RPC, type WatchResponse } from './rpc.ts';

/** etcd checks a password with bcrypt, which is slow on purpose. */
const LOGIN_MS: Milliseconds = 4_000;
/** A connection that is silent for this long is replaced. After lost packets, TCP may wait minutes before it sends again. */
const SILENCE_MS: Milliseconds = 5_000;

const CHANNEL: ChannelOptions = {
  // Otherwise `https_proxy` in the environment would divert the connection.
  'grpc.enable_http_proxy': 0,
  // One read returns up to 16 blocks of more than 1 MiB. The default is 4 MiB.
  'grpc.max_receive_message_length': 64 * 1024 * 1024,
  'grpc-node.flow_control_window': 4 * 1024 * 1024,
  // The default pause between attempts to connect grows to two minutes.
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 1_000,
  'grpc.dns_min_time_between_resolutions_ms': 1_000,
  'grpc.service_config_disable_resolution': 1,
  // With the shared pool, a new channel would take over the connection of the one that it replaces.
  'grpc.use_local_subchannel_pool': 1,
  'grpc.enable_retries': 0,
  'grpc.enable_channelz': 0,
};

const CLOSED: Failure = { code: status.CANCELLED, details: 'the client is closed' };

export interface Access {
  readonly tls: EtcdTls | undefined;
  readonly login: { readonly user: string; readonly password: () => Promise<string> } | undefined;
  readonly clock: Clock;
}

export type WatchStream = ClientDuplexStream<object, WatchResponse>;

export class Member {
  /** `host:port` */
  readonly endpoint: string;
  readonly #access: Access;
  readonly #calls = new Set<ClientUnaryCall>();
  #client: Client;
  /** The metadata of the current login, shared by all calls that wait for it. */
  #session: Promise<Metadata> | undefined;
  #heardAt: Milliseconds;
  #isClosed = false;

  constructor(endpoint: string, access: Access) {
    this.endpoint = endpoint;
    this.#access = access;
    this.#client = openChannel(endpoint, access.tls);
    this.#heardAt = access.clock.monotonic();
  }

  /** Makes one call. If the token has expired, logs in and repeats the call once. */
  async call<Response>(
    method: Method<Response>,
    request: object,
    within: Milliseconds,
  ): Promise<Response> {
    const session = this.#currentSession();
    try {
      return await this.#send(method, request, await session, within);
    } catch (error) {
      if (!(error instanceof CallError && error.needsLogin)) throw error;
      this.#forget(session);
      return this.#send(method, request, await this.#currentSession(), within);
    }
  }

  /** Logs in anew for each watch, because etcd 3.4 reports an expired token on a watch as a missing permission. */
  async openWatch(): Promise<WatchStream> {
    const metadata = await this.#logIn();
    const { path, encode, decode } = RPC.watch;
    return this.#openClient().makeBidiStreamRequest(path, encode, decode, metadata);
  }

  close(): void {
    this.#isClosed = true;
    for (const call of this.#calls) call.cancel();
    this.#client.close();
  }

  #openClient(): Client {
    if (this.#isClosed) throw new CallError(this.endpoint, CLOSED);
    return this.#client;
  }

  #currentSession(): Promise<Metadata> {
    if (this.#session !== undefined) return this.#session;
    const session = this.#logIn();
    session.catch(() => this.#forget(session));
    this.#session = session;
    return session;
  }

  #forget(session: Promise<Metadata>): void {
    if (this.#session === session) this.#session = undefined;
  }

  async #logIn(): Promise<Metadata> {
    const metadata = requireLeader();
    const token = await this.#requestToken();
    if (token !== undefined) metadata.set('token', token);
    return metadata;
  }

  /** Returns undefined if there is no user, or if authentication is off in etcd. */
  async #requestToken(): Promise<string | undefined> {
    const { login } = this.#access;
    if (login === undefined) return undefined;
    const request = { name: login.user, password: await login.password().catch(denyLogin) };
    try {
      return (await this.#send(RPC.authenticate, request, requireLeader(), LOGIN_MS)).token;
    } catch (error) {
      if (isRefusal(error, 'authentication is not enabled')) return undefined;
      throw error;
    }
  }

  #send<Response>(
    { path, encode, decode }: Method<Response>,
    request: object,
    metadata: Metadata,
    within: Milliseconds,
  ): Promise<Response> {
    const options = { deadline: this.#access.clock.now() + within };
    return new Promise((resolve, reject) => {
      const settle = (failure: Failure | null, response?: Response): void => {
        this.#calls.delete(call);
        this.#noteOutcome(failure);
        if (failure === null) resolve(response as Response);
        else reject(new CallError(this.endpoint, failure));
      };
      const client = this.#openClient();
      const call = client.makeUnaryRequest(
        path,
        encode,
        decode,
        request,
        metadata,
        options,
        settle,
      );
      this.#calls.add(call);
    });
  }

  #noteOutcome(failure: Failure | null): void {
    const now = this.#access.clock.monotonic();
    if (failure?.code !== status.DEADLINE_EXCEEDED) this.#heardAt = now;
    else if (now - this.#heardAt > SILENCE_MS) this.#reconnect(now);
  }

  #reconnect(now: Milliseconds): void {
    if (this.#isClosed) return;
    this.#heardAt = now;
    this.#client.close();
    this.#client = openChannel(this.endpoint, this.#access.tls);
  }
}

function denyLogin(cause: Error): never {
  throw new EtcdError('denied', cause.message, { cause });
}

/** Without this, a member that is cut off from its majority keeps calls waiting and watches silent. */
function requireLeader(): Metadata {
  const metadata = new Metadata();
  metadata.set('hasleader', 'true');
  return metadata;
}

function openChannel(endpoint: string, tls: EtcdTls | undefined): Client {
  const target = `dns:${endpoint}`;
  if (tls === undefined) return new Client(target, credentials.createInsecure(), CHANNEL);
  const host = endpoint.replace(/^\[?(.*?)\]?:\d+$/, '$1');
  // grpc-js sends the host as the server name, which TLS forbids for an address.
  const serverName = isIP(host) === 0 ? {} : { 'grpc.ssl_target_name_override': 'etcd' };
  return new Client(target, credentialsFor(host, tls), { ...CHANNEL, ...serverName });
}

function credentialsFor(host: string, tls: EtcdTls): ChannelCredentials {
  return credentials.createFromSecureContext(createSecureContext(tls), {
    checkServerIdentity: (_, certificate) => checkServerIdentity(host, certificate),
  });
}
