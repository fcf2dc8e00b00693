/** Hooks that poll the API while a view is mounted, and that run user actions. */
import { useCallback, useEffect, useRef, useState } from 'preact/hooks';
import { get } from './api.ts';

export interface PollResult<Answer> {
  /** The latest response, or undefined before the first one arrives. */
  readonly data: Answer | undefined;
  /** The error of the latest request, if it failed. */
  readonly error: Error | undefined;
  readonly reload: () => void;
}

export const REFRESH_MS = 2_000;

const NO_RESPONSE = { data: undefined, error: undefined } as const;

/**
 * Polls `path`, and keeps the last response while the next request is in flight. A hidden page sends only the first
 * request.
 *
 * @param complete adds the parameters that change with each request, such as the time, to the path
 */
export function usePolling<Answer>(
  path: string,
  every = REFRESH_MS,
  complete = (asked: string): string => asked,
): PollResult<Answer> {
  const [state, setState] = useState<
    Omit<PollResult<Answer>, 'reload'> & { readonly path: string }
  >({
    path,
    ...NO_RESPONSE,
  });
  const [turn, setTurn] = useState(0);
  const completing = useRef(complete);
  completing.current = complete;
  useEffect(() => {
    let hasAsked = false;
    const asking = new AbortController();
    const { signal } = asking;
    const ask = async (): Promise<void> => {
      if (document.hidden && hasAsked) return;
      hasAsked = true;
      const answer = await get<Answer>(completing.current(path), signal).then(
        (data) => ({ data, error: undefined }),
        (error: unknown) => ({ error: error as Error }),
      );
      if (!signal.aborted)
        setState((before) => ({
          ...(before.path === path ? before : NO_RESPONSE),
          path,
          ...answer,
        }));
    };
    const stop = startPolling(ask, every);
    return () => {
      asking.abort();
      stop();
    };
  }, [path, every, turn]);
  const reload = useCallback(() => setTurn((before) => before + 1), []);
  // Never return a response that belongs to a previous path.
  return state.path === path ? { ...state, reload } : { ...NO_RESPONSE, reload };
}

/** Runs `work` immediately, and again `every` ms after each run ends. Returns a function that stops the loop. */
export function startPolling(work: () => Promise<void>, every: number): () => void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  let isStopped = false;
  const run = async (): Promise<void> => {
    await work();
    if (!isStopped) timer = setTimeout(() => void run(), every);
  };
  void run();
  return () => {
    isStopped = true;
    clearTimeout(timer);
  };
}

/** Wraps a user action, and tracks whether it is running and the error of its last run. */
export function useAction(action: () => Promise<unknown>): {
  readonly run: () => void;
  readonly isRunning: boolean;
  readonly error: string | undefined;
} {
  const [isRunning, setRunning] = useState(false);
  const [error, setError] = useState<string>();
  const newest = useRef(action);
  newest.current = action;
  const run = useCallback(() => {
    setRunning(true);
    setError(undefined);
    newest
      .current()
      .catch((fault: unknown) => setError((fault as Error).message))
      .finally(() => setRunning(false));
  }, []);
  return { run, isRunning, error };
}
