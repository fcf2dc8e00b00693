/** A real receiver of webhooks on loopback. The library of Standard Webhooks judges what it gets. */
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { Webhook } from 'standardwebhooks';
import { expect, onTestFinished } from 'vitest';
import { until } from '../support/condition.ts';
import { freePorts } from '../support/processes/free-ports.ts';

const RAW_SECRETS = ['the first signing secret of tests', 'the other signing secret of tests'];
const ENCODED = RAW_SECRETS.map((raw) => Buffer.from(raw).toString('base64'));
export const [SECRET, OTHER_SECRET] = ENCODED.map((key) => `whsec_${key}`) as [string, string];
export const KEY = 'the-sealing-key-of-tests';
export const PATH = '/a-path-that-is-a-credential';

export function expectNoSecretIn(shown: string): void {
  expect(
    [...RAW_SECRETS, ...ENCODED, KEY, PATH].filter((secret) => shown.includes(secret)),
  ).toEqual([]);
}

export interface Received {
  readonly path: string;
  readonly headers: Record<string, string>;
  readonly body: string;
}

export interface Event {
  readonly type: string;
  readonly sequence: number;
  readonly data: Readonly<Record<string, unknown>>;
}

/** @throws unless the secret signed it */
export function verified({ body, headers }: Received, secret = SECRET): Event {
  return new Webhook(secret).verify(body, headers) as Event;
}

export type Behaviour = (response: ServerResponse, request: Received) => void;

export function answering(status: number, headers: Record<string, string> = {}): Behaviour {
  return (response) => void response.writeHead(status, headers).end();
}

export const silent: Behaviour = () => undefined;

export class Receiver {
  readonly requests: Received[] = [];
  readonly port: number;
  behaviour = answering(204);
  readonly #server = createServer((request, response) => {
    text(request).then(
      (body) => {
        const received = {
          path: request.url!,
          headers: request.headers as Received['headers'],
          body,
        };
        this.requests.push(received);
        this.behaviour(response, received);
      },
      // The sender was killed in the middle.
      () => undefined,
    );
  });

  private constructor(port: number) {
    this.port = port;
    onTestFinished(() => this.#server.close().closeAllConnections());
  }

  /** It has its port, and does not listen yet. */
  static async down(): Promise<Receiver> {
    return new Receiver((await freePorts(1))[0]!);
  }

  static async up(): Promise<Receiver> {
    return (await Receiver.down()).listen();
  }

  async listen(): Promise<this> {
    await once(this.#server.listen(this.port, '127.0.0.1'), 'listening');
    return this;
  }

  get url(): string {
    return `http://127.0.0.1:${this.port}${PATH}`;
  }

  /** Verified, and without repeats, which are told by their id alone. */
  get events(): readonly Event[] {
    const firsts = new Map<string, Event>();
    for (const request of this.requests) {
      const [id, event] = [request.headers['webhook-id']!, verified(request)];
      expect(event, 'one id, one event').toEqual(firsts.get(id) ?? event);
      firsts.set(id, event);
    }
    return [...firsts.values()];
  }

  gets(type: string): Promise<Event> {
    return until(`${type} arrives`, () => this.events.find((event) => event.type === type));
  }
}
