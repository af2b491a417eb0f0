import { useState } from 'preact/hooks';
import { Dialog } from '../../../dashboard/components/dialog.js';
import { Facts, Section } from '../../../dashboard/components/page.js';
import { Table } from '../../../dashboard/components/table.js';
import { DayAndTime } from '../../../dashboard/components/time.js';
import { request, requestJSON } from '../../../dashboard/data/api.js';
import { usePolled } from '../../../dashboard/data/polled.js';
import { mayAct } from '../../../dashboard/data/session.js';
import type { ApiType } from '../../../model/encoding/api-type.js';
import type { GitLogPage, GitRequest, GitRunStatus, GitStatus } from '../../../model/types.js';
import { verbatimInput } from '../../stacks/panel/editor.js';
import { deployingRole, stackPath } from '../../stacks/panel/requests.js';
import { describeCommit, formatGitLocation, latestRunOf } from '../wording.js';
import { isRunBusy, RunOutcome } from './outcome.js';

type Source = ApiType<GitStatus>;
type Run = ApiType<GitRunStatus>;

/** A stack's repository and runs; nothing for a stack that is not deployed from git. */
export function GitSection({ stack }: { stack: string }) {
  const [changes, setChanges] = useState(0);
  const [problem, setProblem] = useState('');
  const [chosen, setChosen] = useState<number>();
  const [isEditing, setEditing] = useState(false);
  const load = async (signal: AbortSignal) => {
    const all = await requestJSON<Source[]>('GET', '/shoal/git', { signal });
    return all.some(({ Stack }) => Stack === stack)
      ? requestJSON<Source>('GET', stackPath(stack, 'git'), { signal })
      : undefined;
  };
  const { answer: source } = usePolled(load, (one) => isRunBusy(one && latestRunOf(one)), [stack, changes]);
  if (source?.Stack !== stack) return null;
  const { Settings, Runs = [], State, Variables, WebhookURL, WebhookSecret, DeployKey, AgeRecipient } = source;
  const send = async (action: string, body?: ApiType<GitRequest>) => {
    await request('POST', stackPath(stack, action), { body });
    setProblem('');
    setChosen(undefined);
    setChanges(changes + 1);
  };
  const button = (title: string, action: string) => (
    <button type="button" onClick={() => send(action).catch((error: Error) => setProblem(error.message))}>
      {title}
    </button>
  );
  const code = (text: string | undefined) => text && <code class="stack-message">{text}</code>;
  const shown = Runs.find((run) => run.Number === chosen) ?? latestRunOf(source);
  return (
    <Section title="Git">
      <Facts
        facts={[
          ['Repository', code(formatGitLocation(Settings!))],
          ['State', State],
          ['Drift', source.DriftedServices?.join(', ')],
          ['Deploy key', code(DeployKey)],
          ['SOPS age key', code(AgeRecipient)],
          ['Webhook URL', code(WebhookURL)],
          [
            'Webhook secret',
            WebhookURL && WebhookSecret && (
              <details>
                <summary>Show</summary>
                {code(WebhookSecret)}
              </details>
            ),
          ],
        ]}
      />
      {mayAct(deployingRole) && (
        <p>
          {button('Redeploy', 'git')} {State === 'watching' && button('Pause', 'git/pause')}
          {State === 'paused' && button('Resume', 'git/resume')}{' '}
          {WebhookSecret !== undefined && (
            <button type="button" onClick={() => setEditing(true)}>
              Edit variables
            </button>
          )}
        </p>
      )}
      <p role="alert" class="problem stack-message">
        {problem || source.Error}
      </p>
      <Table<Run>
        label="Runs, the newest first"
        rows={[...Runs].reverse()}
        keyOf={(run) => String(run.Number)}
        empty="No runs."
        columns={[
          { title: 'Run', render: (run) => run.Number },
          {
            title: 'When',
            isSelfEvident: true,
            render: ({ StartedAt }) => StartedAt && <DayAndTime time={StartedAt} />,
          },
          { title: 'Commit', isSelfEvident: true, isWide: true, render: describeCommit },
          { title: 'Outcome', isSelfEvident: true, render: (run) => <RunOutcome run={run} /> },
          {
            title: '',
            render: (run) => (
              <button type="button" class="small" aria-pressed={run === shown} onClick={() => setChosen(run.Number)}>
                Log
              </button>
            ),
          },
        ]}
      />
      {shown && <RunLog key={shown.Number} stack={stack} run={shown} />}
      {isEditing && (
        <VariablesDialog
          initial={Variables ?? ''}
          onSave={(text) => send('git', { Variables: text })}
          onClose={() => setEditing(false)}
        />
      )}
    </Section>
  );
}

function RunLog({ stack, run }: { stack: string; run: Run }) {
  const load = (signal: AbortSignal) =>
    requestJSON<ApiType<GitLogPage>>('GET', `${stackPath(stack, 'git/log')}?run=${run.Number}`, { signal });
  const { answer: page } = usePolled(load, ({ Run }) => isRunBusy(Run), [run.State], 60_000);
  return (
    <section aria-label={`Log of run ${run.Number}`}>
      <p class="problem stack-message">{run.Error}</p>
      {page?.Text && <pre class="stack-log">{page.Text}</pre>}
    </section>
  );
}

function VariablesDialog(props: { initial: string; onSave(text: string): Promise<void>; onClose(): void }) {
  const [text, setText] = useState(props.initial);
  const [problem, setProblem] = useState('');
  const save = () => props.onSave(text).then(props.onClose, (error: Error) => setProblem(error.message));
  return (
    <Dialog
      title="Variables"
      isWide
      onClose={props.onClose}
      actions={
        <button type="button" class="primary" onClick={save}>
          Save and redeploy
        </button>
      }
    >
      <div class="change stack-editor">
        <label>
          Variables in .env format, which are added to the repository's .env
          <textarea rows={12} value={text} onInput={(event) => setText(event.currentTarget.value)} {...verbatimInput} />
        </label>
        <p role="alert" class="problem">
          {problem}
        </p>
      </div>
    </Dialog>
  );
}
