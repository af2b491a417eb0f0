import { useEffect, useState } from 'preact/hooks';
import type { LoadUpdate } from '../../api/dashboard/live-data.js';
import { receiveLines, sleepUnlessAborted } from './json-lines.js';

const unknown: LoadUpdate = { nodes: {}, tasks: {} };
const retry_ms = 5_000;

/** How busy the nodes are, and the tasks of one node or service, while a component shows it. */
export function useLoad(tasksOf: { node?: string; service?: string } = {}): LoadUpdate {
  const [load, setLoad] = useState(unknown);
  const path = `/shoal/live/load?${new URLSearchParams(tasksOf)}`;
  useEffect(() => {
    const closed = new AbortController();
    void follow(path, closed.signal, setLoad);
    return () => closed.abort();
  }, [path]);
  return load;
}

async function follow(path: string, signal: AbortSignal, receive: (load: LoadUpdate) => void): Promise<void> {
  while (!signal.aborted) {
    // The page's own connection says why nothing arrives.
    await receiveLines<LoadUpdate>(path, signal, (updates) => {
      const last = updates.at(-1);
      if (last !== undefined) receive(last);
    }).catch(() => undefined);
    if (signal.aborted) return;
    receive(unknown);
    await sleepUnlessAborted(retry_ms, signal);
  }
}
