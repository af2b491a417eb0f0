import { useEffect, useState } from 'preact/hooks';
import { ChangeNote } from '../../../dashboard/components/change-note.js';
import { Section } from '../../../dashboard/components/page.js';
import { Status, type Tone } from '../../../dashboard/components/status.js';
import { Table } from '../../../dashboard/components/table.js';
import { DayAndTime } from '../../../dashboard/components/time.js';
import { requestJSON } from '../../../dashboard/data/api.js';
import { actorText } from '../../../dashboard/data/format.js';
import { useCluster } from '../../../dashboard/data/live-connection.js';
import { mayAct } from '../../../dashboard/data/session.js';
import type { ApiType } from '../../../model/encoding/api-type.js';
import type { Deployment, StackHistory } from '../../../model/types.js';
import { currentOf, isImageUpdate, outcomeStateOf, summaryOf } from '../history/summary.js';
import { deployingRole, stackPath, type TriedChange, tryChange } from './requests.js';
import { StepsDialog } from './steps-dialog.js';

type ShownDeployment = ApiType<Deployment>;

const tones: Readonly<Record<string, Tone>> = { succeeded: 'good', pending: 'busy', failed: 'bad' };
/** Outcomes are not part of the live data. */
const refresh_ms = 3_000;

/** A stack's last deployments, each with the way back to it. */
export function History({ stack }: { stack: string }) {
  const [problem, setProblem] = useState('');
  const [shown, setShown] = useState<{ number: number; tried: TriedChange }>();
  const history = useHistory(stack);
  if (history === undefined) return null;
  const { Deployments: deployments = [], ChangedServices: changed = [] } = history;
  const tryRollback = (To: number) => {
    setProblem('');
    tryChange(stack, 'rollback', { To }).then(
      (tried) => setShown({ number: To, tried }),
      (error: Error) => setProblem(error.message),
    );
  };
  const current = currentOf(deployments);
  const rollback = (deployment: ShownDeployment) =>
    (deployment !== current || changed.length > 0) && (
      <button type="button" class="small" onClick={() => tryRollback(deployment.Number ?? 0)}>
        Roll back
      </button>
    );
  return (
    <Section title="History">
      {changed.length > 0 && <p class="muted">Changed since the last deployment: {changed.join(', ')}</p>}
      <Table<ShownDeployment>
        label="Deployments, the newest first"
        rows={[...deployments].reverse()}
        keyOf={({ ID = '' }) => ID}
        empty="No deployment is recorded. Deployments made with docker stack deploy are not listed."
        columns={[
          { title: 'No.', render: ({ Number: number }) => number },
          { title: 'When', isSelfEvident: true, render: ({ CreatedAt = '' }) => <DayAndTime time={CreatedAt} /> },
          { title: 'Who', isSelfEvident: true, render: authorOf },
          {
            title: 'What',
            isSelfEvident: true,
            isWide: true,
            render: (deployment) => <Summary stack={stack} deployment={deployment} />,
          },
          {
            title: 'Outcome',
            isSelfEvident: true,
            render: (one) => <Outcome deployment={one} isCurrent={one === current} />,
          },
          { title: '', isHidden: !mayAct(deployingRole), render: rollback },
        ]}
      />
      <p role="alert" class="problem">
        {problem}
      </p>
      {shown && (
        <StepsDialog
          title={`Roll ${stack} back to deployment ${shown.number}`}
          tried={shown.tried}
          action="Roll back"
          onDone={() => setShown(undefined)}
          onClose={() => setShown(undefined)}
        />
      )}
    </Section>
  );
}

/** Read anew whenever an object of the stack changes, and at intervals. */
function useHistory(stack: string): ApiType<StackHistory> | undefined {
  const cluster = useCluster();
  const ofStack = (row: { stack?: string }) => row.stack === stack;
  const state = [
    ...cluster
      .list('services')
      .filter(ofStack)
      .map(({ version }) => version),
    ...[...cluster.list('networks'), ...cluster.list('secrets'), ...cluster.list('configs')]
      .filter(ofStack)
      .map(({ id }) => id),
  ].join();
  const [history, setHistory] = useState<ApiType<StackHistory>>();
  useEffect(() => {
    let isOutdated = false;
    const load = () =>
      requestJSON<ApiType<StackHistory>>('GET', stackPath(stack, 'history')).then(
        (loaded) => !isOutdated && setHistory(loaded),
        () => undefined, // the connection's state is shown by the frame of the page
      );
    void load();
    const timer = setInterval(() => document.hidden || load(), refresh_ms);
    return () => {
      clearInterval(timer);
      isOutdated = true;
    };
  }, [stack, state]);
  return history;
}

function Outcome({ deployment, isCurrent }: { deployment: ShownDeployment; isCurrent: boolean }) {
  const state = outcomeStateOf(deployment);
  return <Status tone={tones[state] ?? 'idle'}>{isCurrent ? `${state}, current` : state}</Status>;
}

function authorOf(deployment: ShownDeployment): string {
  const { Author } = deployment;
  if (isImageUpdate(deployment)) return 'automatic image update';
  return Author ? actorText(Author) : '';
}

function Summary({ stack, deployment }: { stack: string; deployment: ShownDeployment }) {
  const { Author, Outcome } = deployment;
  return (
    <>
      {summaryOf(stack, deployment)}
      <ChangeNote message={Author?.Message} commit={Author?.Commit} />
      {Outcome?.Message && <p class="muted">{Outcome.Message}</p>}
    </>
  );
}
