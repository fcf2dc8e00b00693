/** Data that stays fresh while a view shows it. */
import { useCallback, useEffect, useRef, useState } from 'preact/hooks';
import { get } from './api.ts';

export interface Fresh<Answer> {
  /** The newest answer; undefined before the first. */
  readonly data: Answer | undefined;
  /** Why the newest question was not answered. */
  readonly error: Error | undefined;
  readonly reload: () => void;
}

export const REFRESH_MS = 2_000;

const NO_ANSWER = { data: undefined, error: undefined } as const;

/**
 * Asks again and again; the last answer stays while the next is on its way. A hidden page asks only once.
 *
 * @param complete adds to the path what changes with each request, such as the time
 */
export function useAnswer<Answer>(
  path: string,
  every = REFRESH_MS,
  complete = (asked: string): string => asked,
): Fresh<Answer> {
  const [state, setState] = useState<Omit<Fresh<Answer>, 'reload'> & { readonly path: string }>({
    path,
    ...NO_ANSWER,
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
        setState((before) => ({ ...(before.path === path ? before : NO_ANSWER), path, ...answer }));
    };
    const stop = repeating(ask, every);
    return () => {
      asking.abort();
      stop();
    };
  }, [path, every, turn]);
  const reload = useCallback(() => setTurn((before) => before + 1), []);
  // An answer to another question is not shown under this one.
  return state.path === path ? { ...state, reload } : { ...NO_ANSWER, reload };
}

/** Runs `work` now and `every` ms after it ended. @returns the way to stop */
export function repeating(work: () => Promise<void>, every: number): () => void {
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

/** Runs an action of the user once at a time, and keeps why it failed. */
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
