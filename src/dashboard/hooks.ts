/** Hooks that poll the API while a view is mounted, and that run user actions. */
import { useCallback, useEffect, useRef, useState } from 'preact/hooks';
import { ApiProblem, get } from './api.ts';
import { type Moment, readMoment } from './moment.ts';
import { getAt, isTransient } from './past-reads.ts';

export interface PollResult<Answer> {
  /** The latest response, or undefined before the first one arrives. */
  readonly data: Answer | undefined;
  /** The error of the latest request, if it failed. */
  readonly error: Error | undefined;
  /** Whether `data` is still that of the moment shown before. */
  readonly isStale: boolean;
  readonly reload: () => void;
}

export const REFRESH_MS = 2_000;

/** The milliseconds between two reads. A function gets the duration of the last read, and must not be created anew. */
type Pause = number | ((took: number) => number);

/** Reads a path of the API. A read of tables answers for the moment that the page shows. */
export type Getter = <Answer>(path: string) => Promise<Answer>;

/**
 * Polls `path`, and keeps the last response while the next request is in flight. A hidden page sends only the first
 * request. The past is read once, because it does not change.
 *
 * @param complete adds the parameters that change with each request, such as the time, to the path
 */
export function usePolling<Answer>(
  path: string,
  every = REFRESH_MS,
  complete = (asked: string): string => asked,
): PollResult<Answer> {
  return useReads(path, (read) => read<Answer>(complete(path)), every);
}

/** Polls `path` about the present, whatever moment the page shows. */
export function usePresent<Answer>(path: string, every = REFRESH_MS): PollResult<Answer> {
  return useLoad({ key: path, moment: {}, every, load: (signal) => get<Answer>(path, signal) });
}

/** Like `usePolling`, for an answer that takes several requests. It starts anew when `key` changes. */
export function useReads<Answer>(
  key: string,
  read: (get: Getter) => Promise<Answer>,
  every: Pause = REFRESH_MS,
): PollResult<Answer> {
  const moment = readMoment();
  const load = (signal: AbortSignal): Promise<Answer> =>
    read((path) => getAt(path, moment, signal));
  return useLoad({ key, moment, every, load });
}

interface Load<Answer> {
  readonly key: string;
  readonly moment: Moment;
  readonly every: Pause;
  readonly load: (signal: AbortSignal) => Promise<Answer>;
}

interface Loaded<Answer> extends Pick<PollResult<Answer>, 'data' | 'error'> {
  readonly key: string;
  readonly when: string;
}

const NO_RESPONSE = { data: undefined, error: undefined } as const;

function useLoad<Answer>({ key, moment, every, load }: Load<Answer>): PollResult<Answer> {
  const when = new URLSearchParams(moment).toString();
  const [state, setState] = useState<Loaded<Answer>>({ key, when, ...NO_RESPONSE });
  const [turn, setTurn] = useState(0);
  const newest = useRef(load);
  newest.current = load;
  useEffect(() => {
    let hasAsked = false;
    const asking = new AbortController();
    const { signal } = asking;
    const ask = async (): Promise<void> => {
      const answer = await newest.current(signal).then(
        (data) => ({ data, error: undefined }),
        (error: unknown) => failureOf(error as Error),
      );
      if (signal.aborted) return;
      if (isFinal(when, answer.error)) stop();
      setState((before) => ({ ...keptOf(before, key, when), key, when, ...answer }));
    };
    const stop = startPolling(async () => {
      if (document.hidden && hasAsked) return;
      hasAsked = true;
      await ask();
    }, every);
    return () => {
      asking.abort();
      stop();
    };
  }, [key, when, every, turn]);
  const reload = useCallback(() => setTurn((before) => before + 1), []);
  // Never return a response that belongs to a previous key.
  if (state.key !== key) return { ...NO_RESPONSE, isStale: false, reload };
  return { data: state.data, error: state.error, isStale: state.when !== when, reload };
}

/** A failed request keeps the response before it, unless what it asked for is gone. */
function failureOf(error: Error): { readonly data?: undefined; readonly error: Error } {
  return error instanceof ApiProblem && error.status === 404
    ? { data: undefined, error }
    : { error };
}

function isFinal(when: string, error: Error | undefined): boolean {
  return when !== '' && !isTransient(error);
}

/** Drops a response that was about something else. */
function keptOf<Answer>(
  before: Loaded<Answer>,
  key: string,
  when: string,
): Pick<Loaded<Answer>, 'data'> {
  return before.key === key && before.when === when ? before : NO_RESPONSE;
}

/** Runs `work` immediately, and again `every` ms after each run ends. Returns a function that stops the loop. */
export function startPolling(work: () => Promise<void>, every: Pause): () => void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  let isStopped = false;
  const run = async (): Promise<void> => {
    const start = performance.now();
    await work();
    const pause = typeof every === 'number' ? every : every(performance.now() - start);
    if (!isStopped) timer = setTimeout(() => void run(), pause);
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
