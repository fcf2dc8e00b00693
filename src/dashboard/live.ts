/**
 * Subscribes to committed entries over the websocket stream. After a lost connection, the subscription resumes from the
 * last index it received. A node that is cut off from the majority rejects the stream. In that case entries are read
 * over HTTP, and the view shows the reason.
 */
import { useEffect, useState } from 'preact/hooks';
import type { Entry } from './responses.ts';
import { get, urlOf, withQuery } from './api.ts';

/** Maximum number of entries in the live view. Older entries remain available in the log. */
export const LIVE_ENTRIES_MAX = 200;
const RETRY_MS = 1_500;

type Frame =
  | { readonly kind: 'entries'; readonly last: number; readonly items: readonly Entry[] }
  | { readonly kind: 'progress'; readonly covered: number }
  | { readonly kind: 'subscribed' | 'caught_up' };

export interface LogPage {
  readonly items: readonly Entry[];
  readonly covered: number;
  readonly head: number;
}

export interface LiveLog {
  /** The entries, newest first. */
  readonly entries: readonly Entry[];
  /** The reason why new entries may be missing, or undefined while the stream is open. */
  readonly error: string | undefined;
}

const NOT_CONNECTED = 'Not connected. Trying again…';
const NOTHING: LiveLog = { entries: [], error: undefined };

/** Subscribes to the entries after index `after`. Sends no request while `after` is undefined. */
export function useLiveLog(after: number | undefined, type: string): LiveLog {
  const [live, setLive] = useState(NOTHING);
  useEffect(() => {
    if (after === undefined) return undefined;
    setLive(NOTHING);
    const subscription = new Subscription({ after, type, change: setLive });
    return () => subscription.stop();
  }, [after, type]);
  return live;
}

interface SubscriptionOptions {
  readonly after: number;
  readonly type: string;
  readonly change: (next: (before: LiveLog) => LiveLog) => void;
}

class Subscription {
  readonly #options: SubscriptionOptions;
  readonly #stopped = new AbortController();
  #after: number;
  #socket: WebSocket | undefined;
  #retry: ReturnType<typeof setTimeout> | undefined;

  constructor(options: SubscriptionOptions) {
    this.#options = options;
    this.#after = options.after;
    this.#connect();
  }

  stop(): void {
    this.#stopped.abort();
    clearTimeout(this.#retry);
    this.#socket?.removeEventListener('close', this.#lost);
    this.#socket?.close();
  }

  #connect(): void {
    const path = withQuery('/v1/stream', { after: this.#after, type: this.#options.type });
    const socket = new WebSocket(urlOf(path).replace(/^http/, 'ws'));
    socket.addEventListener('open', () => this.#show(undefined));
    socket.addEventListener('message', ({ data }) => this.#take(JSON.parse(String(data)) as Frame));
    socket.addEventListener('close', this.#lost);
    this.#socket = socket;
  }

  readonly #lost = (): void => {
    this.#options.change((before) => ({ ...before, error: before.error ?? NOT_CONNECTED }));
    void this.#poll().then((error) => {
      if (this.#stopped.signal.aborted) return;
      this.#show(error);
      this.#retry = setTimeout(() => this.#connect(), RETRY_MS);
    });
  };

  /**
   * Long-polls the log, and returns the status text to show. Browsers hide the reason why a websocket was rejected, but
   * the long poll fails with the same error.
   */
  async #poll(): Promise<string> {
    const path = withQuery('/v1/log', { after: this.#after, type: this.#options.type, wait: '1s' });
    try {
      const { items, covered } = await get<LogPage>(path, this.#stopped.signal);
      this.#add(items, covered);
      return NOT_CONNECTED;
    } catch (error) {
      return `${NOT_CONNECTED}\n${(error as Error).message}`;
    }
  }

  #show(error: string | undefined): void {
    this.#options.change((before) => ({ ...before, error }));
  }

  #take(frame: Frame): void {
    if (frame.kind === 'entries') this.#add(frame.items, frame.last);
    if (frame.kind === 'progress') this.#after = frame.covered;
  }

  #add(items: readonly Entry[], last: number): void {
    this.#after = last;
    const newest = items.toReversed();
    this.#options.change(({ entries, error }) => ({
      entries: [...newest, ...entries].slice(0, LIVE_ENTRIES_MAX),
      error,
    }));
  }
}
