import type { Clock } from '../base/time.ts';
import type { Client } from '../client/client.ts';

/** What a worker or an agent receives from the program that runs it. */
export interface Runtime<Terminal> {
  readonly client: Client;
  /** The addresses of the nodes that the client connects to. */
  readonly urls: readonly string[];
  readonly clock: Clock;
  readonly terminal: Terminal;
  readonly env: NodeJS.ProcessEnv;
}
