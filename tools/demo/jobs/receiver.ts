/** The submitter's HTTP server, which receives the callbacks of finished jobs. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import type { Job } from '../../../src/client/client.ts';

export interface Callback extends Pick<Job, 'job_id' | 'status' | 'aggregate'> {
  /** The gate that sent it. */
  readonly gate: string;
}

export class Receiver {
  /** The received callbacks, by job id. */
  readonly callbacks = new Map<string, Callback>();
  /** The number of duplicate callbacks. They occur if a gate is killed before it records a delivery. */
  repeated = 0;
  readonly #keys = new Set<string>();
  readonly #server: Server;

  private constructor(server: Server) {
    this.#server = server;
    server.on('request', (request, response) => void this.#answer(request, response));
  }

  static async open(): Promise<Receiver> {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    return new Receiver(server);
  }

  get address(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/callbacks`;
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const callback = (await json(request)) as Callback;
    this.#take(String(request.headers['idempotency-key']), callback);
    response.writeHead(204).end();
  }

  #take(key: string, callback: Callback): void {
    if (this.#keys.has(key)) this.repeated += 1;
    else this.callbacks.set(callback.job_id, callback);
    this.#keys.add(key);
  }
}
