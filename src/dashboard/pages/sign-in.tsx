import { useState } from 'preact/hooks';
import { useObservable } from '../data/observable.js';
import { signIn, signInReason, signOutProblem, wasSessionLost } from '../data/session.js';

export function SignIn() {
  const reason = useObservable(signInReason);
  return (
    <main class="sign-in">
      <h1>Shoal</h1>
      <SignOutProblem />
      {/* Managers send the cookie of a session over TLS only. */}
      {location.protocol === 'https:' ? <TokenForm /> : <p>{reason}</p>}
    </main>
  );
}

export function SignOutProblem() {
  const problem = useObservable(signOutProblem);
  if (problem === '') return null;
  return (
    <p role="alert" class="problem">
      {problem}
    </p>
  );
}

/** In words of its own: those of the manager are for scripts, and the same whether or not there was a session. */
function TokenForm() {
  const wasLost = useObservable(wasSessionLost);
  const [token, setToken] = useState('');
  const [problem, setProblem] = useState('');
  const submit = async (event: Event) => {
    event.preventDefault();
    setProblem('');
    try {
      await signIn(token.trim());
    } catch (error) {
      setProblem((error as Error).message);
    }
  };
  return (
    <form onSubmit={submit}>
      {wasLost && (
        <p>
          Your session has ended: you signed out in another window, it was 12 hours old, or its access token has expired
          or was removed.
        </p>
      )}
      <p class="muted">
        An administrator can create a token with <code>shoal token create</code>.
      </p>
      <label>
        Access token
        <input
          type="password"
          autocomplete="current-password"
          required
          value={token}
          onInput={(event) => setToken(event.currentTarget.value)}
        />
      </label>
      <button type="submit">Sign in</button>
      <p role="alert" class="problem">
        {problem}
      </p>
    </form>
  );
}
