/**
 * Tracks in-flight HTTP requests. A stopping node waits for these requests, but not for peer connections. It needs the
 * peer connections to transfer leadership, and closes them last.
 */
import type { ServerResponse } from 'node:http';
import type { FastifyInstance } from 'fastify';

export class OpenRequests {
  readonly #replies = new Set<ServerResponse>();
  #isClosing = false;
  #settle: () => void = () => undefined;
  /** Resolves once the server is closing, all streams have ended and all requests have completed. */
  readonly over: Promise<void> = new Promise((resolve) => {
    this.#settle = resolve;
  });

  /** Must be constructed after all components that have to close first. */
  constructor(server: FastifyInstance) {
    // Upgrades emit no `request` event, so long-lived connections are not counted.
    server.server.on('request', (_request, reply: ServerResponse) => this.#track(reply));
    // The hooks of a scope run after the hooks of the root server.
    void server.register((scope, _options, done) => {
      scope.addHook('preClose', (closed) => {
        this.#isClosing = true;
        this.#settleIfIdle();
        closed();
      });
      done();
    });
  }

  #track(reply: ServerResponse): void {
    this.#replies.add(reply);
    reply.once('close', () => {
      this.#replies.delete(reply);
      this.#settleIfIdle();
    });
  }

  #settleIfIdle(): void {
    if (this.#isClosing && this.#replies.size === 0) this.#settle();
  }
}
