import { useEffect, useState } from 'preact/hooks';
import { announce } from '../../../dashboard/components/announcer.js';
import { requestJSON } from '../../../dashboard/data/api.js';
import type { ShownMove } from './volume-state.js';

/** The dry run of a request, which is made again when that changes; and `begin`, which sends one for real. `title`: such as "The move of db". */
export function usePlannedChange<Plan = ShownMove>(path: string, body: object, title: string, onBegun: () => void) {
  const [plan, setPlan] = useState<Plan>();
  const [problem, setProblem] = useState('');
  const [isSending, setSending] = useState(false);
  useEffect(() => {
    const outdated = new AbortController();
    const { signal } = outdated;
    requestJSON<Plan>('POST', `${path}${path.includes('?') ? '&' : '?'}dryRun=true`, { body, signal }).then(
      (found) => signal.aborted || setPlan(found),
      (error: Error) => signal.aborted || setProblem(error.message),
    );
    return () => outdated.abort();
  }, [path, JSON.stringify(body)]);
  const forget = () => {
    setPlan(undefined);
    setProblem('');
  };
  const begin = async (agreed: object) => {
    setSending(true);
    try {
      await requestJSON('POST', path, { body: agreed });
      announce(`${title} has begun`);
      onBegun();
    } catch (error) {
      setProblem((error as Error).message);
      setSending(false);
    }
  };
  return { plan, problem, mayBegin: plan !== undefined && !isSending, forget, begin };
}
