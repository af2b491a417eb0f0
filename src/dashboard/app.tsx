import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Announcer } from './components/announcer.js';
import { ClusterDetails } from './components/cluster-details.js';
import { actorText } from './data/format.js';
import { connection, followCluster, useCluster } from './data/live-connection.js';
import { useObservable } from './data/observable.js';
import { pageAddress, useRoute } from './data/route.js';
import { loadSession, session, signOut } from './data/session.js';
import { pages } from './pages/pages.js';
import { SignIn, SignOutProblem } from './pages/sign-in.js';

export function App() {
  const user = useObservable(session);
  const [problem, setProblem] = useState('');
  useEffect(() => {
    loadSession().catch((error: Error) => setProblem(error.message));
  }, []);
  if (user === null) return <SignIn />;
  if (user === undefined) return <p class="loading">{problem}</p>;
  return <SignedIn key={user.name} />;
}

function SignedIn() {
  useEffect(() => {
    const closed = new AbortController();
    void followCluster(closed.signal);
    return () => closed.abort();
  }, []);
  const { segments } = useRoute();
  const [name = '', ...rest] = segments;
  const page = pages.find((page) => page.name === name) ?? pages[0]!;
  return (
    <div class="layout">
      <button type="button" class="skip" onClick={() => document.getElementById('content')?.focus()}>
        Skip to the content
      </button>
      <Navigation current={page.parent ?? page.name} />
      <main id="content" tabIndex={-1}>
        <SignOutProblem />
        <ConnectionProblem />
        <Loaded>
          <page.Component key={segments.join('/')} path={rest} />
        </Loaded>
      </main>
      <Announcer />
    </div>
  );
}

function Navigation({ current }: { current: string }) {
  return (
    <header class="side">
      <a class="brand" href="#/">
        Shoal
      </a>
      <nav aria-label="Pages">
        {pages
          .filter(({ title }) => title !== '')
          .map(({ name, title, Count }) => (
            <a key={name} href={pageAddress(name)} {...(name === current && { 'aria-current': 'page' as const })}>
              <span>{title}</span>
              {Count && <Count />}
            </a>
          ))}
      </nav>
      <UserName />
      <div class="user">
        <ClusterDetails />
        <button type="button" class="plain" onClick={() => void signOut()}>
          Sign out
        </button>
      </div>
    </header>
  );
}

function UserName() {
  const user = useObservable(session);
  if (!user) return null;
  const rights = user.stack === '' ? user.role : `${user.role} in ${user.stack}`;
  return (
    <p class="user-name">
      <span class="visually-hidden">Signed in as </span>
      <b>{actorText({ Kind: user.kind, Name: user.name })}</b> · {rights}
    </p>
  );
}

function ConnectionProblem() {
  const { problem } = useObservable(connection);
  const { isLoaded } = useCluster();
  return (
    <div role="status" class="connection">
      {problem !== '' && isLoaded && <p>{problem.replace(/\.?$/, '.')} What you see may be outdated; trying again …</p>}
    </div>
  );
}

function Loaded({ children }: { children: ComponentChildren }) {
  const { problem } = useObservable(connection);
  const { isLoaded } = useCluster();
  if (isLoaded) return <>{children}</>;
  return <p class="loading">{problem}</p>;
}
