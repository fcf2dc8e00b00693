import type { Client, ReadOptions } from '../../client/client.ts';
import type { Screen } from './screen.ts';

/** The connection through which a command calls the nodes. */
export interface Service {
  readonly client: Client;
  /** Options to pass to every call. Their signal aborts the call if no node is reachable. */
  readonly call: Pick<
    ReadOptions,
    'signal' | 'timeoutMs' | 'retry' | 'at' | 'atTime' | 'onProgress'
  >;
  readonly screen: Screen;
  /** The start time of the command, or with `--at` the time of that state, in ms since the epoch. */
  readonly now: number;
}
