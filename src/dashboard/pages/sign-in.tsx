import { useState } from 'preact/hooks';
import { useObservable } from '../data/observable.js';
import { signIn, signInReason } from '../data/session.js';

export function SignIn() {
  const reason = useObservable(signInReason);
  return (
    <main class="sign-in">
      <h1>Shoal</h1>
      <p>{reason}</p>
      {/* Managers send the cookie of a session over TLS only. */}
      {location.protocol === 'https:' && <TokenForm />}
    </main>
  );
}

function TokenForm() {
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
