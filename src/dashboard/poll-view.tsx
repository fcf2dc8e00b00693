/** Shows the state of a request: loading, failed or answered. */
import type { ComponentChildren, JSX } from 'preact';
import { ApiProblem } from './api.ts';
import { escapeInvisible } from './format.ts';
import type { PollResult } from './hooks.ts';
import { linkAt } from './route.ts';

/** Escapes invisible characters in string content, which may come from users. */
export function escapeContent(content: ComponentChildren): ComponentChildren {
  return typeof content === 'string' ? escapeInvisible(content) : content;
}

interface PollViewProps<Answer> {
  readonly of: PollResult<Answer>;
  /** How far the first request has come. */
  readonly progress?: string | false;
  readonly children: (data: Answer) => ComponentChildren;
}

/** Renders the latest response, with an error message above it if the latest request failed. */
export function PollView<Answer>({ of, progress, children }: PollViewProps<Answer>): JSX.Element {
  const { data, error, isStale } = of;
  return (
    <div class="polled" aria-busy={isStale}>
      {error !== undefined && <RequestError error={error} />}
      {data === undefined
        ? error === undefined && <p class="empty">Loading… {progress}</p>
        : children(data)}
    </div>
  );
}

function RequestError({ error }: { readonly error: Error }): JSX.Element {
  const oldest = error instanceof ApiProblem && error.status === 410 && error.body['oldest'];
  if (typeof oldest !== 'number') return <ErrorMessage>{error.message}</ErrorMessage>;
  return (
    <ErrorMessage>
      The log no longer reaches back this far.{' '}
      <a href={linkAt({ at: String(oldest) })}>Show the oldest moment that is kept</a>
    </ErrorMessage>
  );
}

export function ErrorMessage({ children }: { readonly children: ComponentChildren }): JSX.Element {
  return (
    <p class="trouble" role="alert">
      {escapeContent(children)}
    </p>
  );
}
