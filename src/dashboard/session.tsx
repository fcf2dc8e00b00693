/**
 * Sign-in for the dashboard. A token is exchanged for a session cookie, because browsers cannot set headers on a
 * websocket. A node without tokens requires no sign-in, and grants full access to every user on its machine.
 */
import { type ComponentChildren, createContext, type JSX } from 'preact';
import { useContext, useState } from 'preact/hooks';
import { ApiProblem, sendSession, SESSION_PATH } from './api.ts';
import { type PollResult, useAction, usePresent } from './hooks.ts';
import { PollView, ErrorMessage } from './components.tsx';

const ROLES = ['reader', 'worker', 'operator', 'admin'] as const;
export type Role = (typeof ROLES)[number];

export interface Session {
  readonly actor: string | null;
  readonly role: Role | null;
  /** Whether this node requires tokens. */
  readonly required: boolean;
}

const NOBODY: Session = { actor: null, role: null, required: true };
const SessionContext = createContext<Session>(NOBODY);
const SignInContext = createContext<() => void>(() => undefined);

/** Reports whether the current user has `role` or a higher role. */
export function useHasRole(role: Role): boolean {
  const { role: own } = useContext(SessionContext);
  return own !== null && ROLES.indexOf(own) >= ROLES.indexOf(role);
}

const RENEW_MS = 60_000;

export function SessionProvider({
  children,
}: {
  readonly children: ComponentChildren;
}): JSX.Element {
  const session = usePresent<Session>(SESSION_PATH, RENEW_MS);
  const [isAsked, setAsked] = useState(false);
  const done = (): void => {
    setAsked(false);
    session.reload();
  };
  if (isAsked || needsSignIn(session)) return <SignIn onDone={done} />;
  return (
    <SignInContext.Provider value={() => setAsked(true)}>
      <PollView of={session}>
        {(data) => <SessionContext.Provider value={data}>{children}</SessionContext.Provider>}
      </PollView>
    </SignInContext.Provider>
  );
}

/** Reports whether the user must sign in even to read. */
function needsSignIn({ data, error }: PollResult<Session>): boolean {
  return data?.role === null || (error instanceof ApiProblem && error.status === 401);
}

function SignIn({ onDone }: { readonly onDone: () => void }): JSX.Element {
  const [token, setToken] = useState('');
  const { run, isRunning, error } = useAction(async () => {
    await sendSession('POST', { token });
    onDone();
  });
  return (
    <main class="sign-in">
      <h1>Quorate</h1>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          run();
        }}
      >
        <label>
          Access token
          <input
            type="password"
            autocomplete="current-password"
            required
            value={token}
            onInput={({ currentTarget }) => setToken(currentTarget.value)}
          />
        </label>
        <button type="submit" class="primary" disabled={isRunning}>
          Sign in
        </button>
        {error !== undefined && <ErrorMessage>{error}</ErrorMessage>}
        <p>
          An administrator of this cluster makes one with <code>quorate token new</code>.
        </p>
      </form>
    </main>
  );
}

/** Renders the signed-in user's name and a sign-out button, or a sign-in button for an anonymous reader. */
export function UserMenu(): JSX.Element | null {
  const { actor, role, required } = useContext(SessionContext);
  const signIn = useContext(SignInContext);
  if (!required) return null;
  if (actor === null)
    return (
      <span class="who">
        <button type="button" onClick={signIn}>
          Sign in
        </button>
      </span>
    );
  const leave = async (): Promise<void> => {
    await sendSession('DELETE');
    location.reload();
  };
  return (
    <span class="who">
      <span>
        {actor} ({role})
      </span>
      <button type="button" onClick={() => void leave()}>
        Sign out
      </button>
    </span>
  );
}
