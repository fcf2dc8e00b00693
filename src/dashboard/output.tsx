/** Follows the output of one attempt, which the node reads from the worker that ran it. */
import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { WorkOutput } from '../api/responses/output.ts';
import { type ApiProblem, get, withQuery } from './api.ts';
import { escapeInvisible, formatNumber } from './format.ts';
import { startPolling } from './hooks.ts';

const LINES_MAX = 2_000;
const CHARACTERS_MAX = 1_000_000;
const PAUSE_MS = 200;
const RETRY_MS = 5_000;

interface Position {
  readonly id: string;
  readonly attempt: number;
}

interface Followed {
  /** Undefined until the first response. */
  readonly text?: string;
  readonly isCut?: boolean;
  readonly error?: string | undefined;
}

function append({ text: before = '', isCut }: Followed, { text, skipped }: WorkOutput): Followed {
  const gap = skipped > 0 ? `[${formatNumber(skipped)} bytes were cut here]\n` : '';
  const all = `${before}${gap}${escapeInvisible(text)}`;
  const lines = all.slice(-CHARACTERS_MAX).split('\n').slice(-LINES_MAX);
  const kept = lines.join('\n');
  return { text: kept, isCut: isCut === true || kept.length < all.length };
}

/** Reports whether asking again is of no use. A worker that is offline may return. */
function isLasting({ body }: ApiProblem): boolean {
  return ['too-old', 'not-kept', 'expired'].includes(String(body['reason']));
}

type Change = (next: (before: Followed) => Followed) => void;

/** Reads the end of the output, and then waits for more. Returns a function that stops it. */
function follow({ id, attempt }: Position, change: Change): () => void {
  const stopped = new AbortController();
  let query: Record<string, string | number> = { attempt, tail: LINES_MAX };
  let retryAt = 0;
  const take = (page: WorkOutput): void => {
    change((before) => append(before, page));
    if (page.next?.attempt === attempt) query = { ...page.next, wait: '10s' };
    else stop();
  };
  const fail = (error: ApiProblem): void => {
    if (stopped.signal.aborted) return;
    change((before) => ({ ...before, error: error.message }));
    retryAt = Date.now() + RETRY_MS;
    if (isLasting(error)) stop();
  };
  const stop = startPolling(async () => {
    // A browser opens only six connections to a host, so hidden tabs must not hold any.
    if (document.hidden || Date.now() < retryAt) return;
    const path = withQuery(`/v1/work/~${encodeURIComponent(id)}/output`, query);
    await get<WorkOutput>(path, stopped.signal).then(take, fail);
  }, PAUSE_MS);
  return () => {
    stopped.abort();
    stop();
  };
}

/** The caller gives each attempt its own key. */
export function Output({ id, attempt }: Position): JSX.Element {
  const [{ text, isCut, error }, change] = useState<Followed>({});
  useEffect(() => follow({ id, attempt }, change), [id, attempt]);
  return (
    <>
      {error !== undefined && <p class="empty">{escapeInvisible(error)}</p>}
      {isCut === true && (
        <p class="empty">
          This is the end.{' '}
          <code>
            quorate work logs {id} --attempt {attempt}
          </code>{' '}
          prints all of it.
        </p>
      )}
      {text === undefined ? <Waiting error={error} /> : <Terminal text={text} />}
    </>
  );
}

function Waiting({ error }: Followed): JSX.Element | null {
  return error === undefined ? <p class="empty">Asking the worker…</p> : null;
}

/** Shows the newest lines, unless the user has scrolled up. */
function Terminal({ text }: { readonly text: string }): JSX.Element {
  const box = useRef<HTMLPreElement>(null);
  const isAtEnd = useRef(true);
  useLayoutEffect(() => {
    if (isAtEnd.current) box.current?.scrollTo(0, box.current.scrollHeight);
  }, [text]);
  return (
    <pre
      ref={box}
      class="terminal"
      tabIndex={0}
      onScroll={({ currentTarget: { scrollHeight, scrollTop, clientHeight } }) => {
        isAtEnd.current = scrollHeight - scrollTop - clientHeight < 24;
      }}
    >
      {text || 'Nothing has been printed.'}
    </pre>
  );
}
