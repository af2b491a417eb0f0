import { useState } from 'preact/hooks';
import { Page, Section } from '../../../dashboard/components/page.js';
import { Table } from '../../../dashboard/components/table.js';
import { request, requestJSON } from '../../../dashboard/data/api.js';
import { useCluster } from '../../../dashboard/data/live-connection.js';
import { usePolled } from '../../../dashboard/data/polled.js';
import { pageAddress } from '../../../dashboard/data/route.js';
import { mayAct } from '../../../dashboard/data/session.js';
import { gitBuildGrantWarning } from '../../../model/access/build-grant.js';
import type { ApiType } from '../../../model/encoding/api-type.js';
import type { GitStatus } from '../../../model/types.js';
import { VariablesField, verbatimInput } from '../../stacks/panel/editor.js';
import { deployingRole, stackPath } from '../../stacks/panel/requests.js';
import { describeCommit, formatGitLocation, latestRunOf } from '../wording.js';
import { isRunBusy, RunOutcome } from './outcome.js';

type Source = ApiType<GitStatus>;

export function GitPage() {
  const { answer: sources = [] } = usePolled(
    (signal) => requestJSON<Source[]>('GET', '/shoal/git', { signal }),
    (all) => all.some((one) => isRunBusy(latestRunOf(one))),
    [],
  );
  return (
    <Page title="Deploy from git" parents={[{ title: 'Services', address: pageAddress('stacks') }]}>
      <Table<Source>
        label="Stacks that are deployed from git"
        rows={sources}
        keyOf={({ Stack = '' }) => Stack}
        empty="No stack is deployed from git."
        columns={[
          { title: 'Stack', render: ({ Stack = '' }) => <a href={pageAddress('stacks', Stack)}>{Stack}</a> },
          { title: 'Repository', isWide: true, render: ({ Settings }) => formatGitLocation(Settings!) },
          { title: 'State', render: ({ State }) => State },
          { title: 'Commit', isWide: true, render: (source) => describeCommit(latestRunOf(source) ?? {}) },
          { title: 'Outcome', render: (source) => <RunOutcome run={latestRunOf(source)} /> },
        ]}
      />
      {mayAct(deployingRole) && (
        <Section title="Add a stack">
          <SourceForm taken={sources.map(({ Stack = '' }) => Stack)} />
        </Section>
      )}
    </Page>
  );
}

function SourceForm({ taken }: { taken: readonly string[] }) {
  const services = useCluster().list('services');
  const [problem, setProblem] = useState('');
  const submit = async (event: Event) => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    const textOf = (name: string) => String(form.get(name)).trim();
    const stack = textOf('stack');
    // A commit would replace its services without a preview.
    if (taken.includes(stack) || services.some((one) => one.stack === stack))
      return setProblem(`The stack ${stack} exists. To change its repository, use "shoal stack deploy --git".`);
    const body = {
      Location: textOf('location'),
      Files: textOf('files')
        .split(/\s*,\s*/)
        .filter(Boolean),
      Credentials: textOf('credentials') || undefined,
      Variables: form.get('variables'),
      IsWatched: form.has('watch'),
      ...(mayAct('admin') && { AllowsBuilds: form.has('builds') }),
    };
    await request('POST', stackPath(stack, 'git'), { body }).then(
      () => location.assign(pageAddress('stacks', stack)),
      (error: Error) => setProblem(error.message),
    );
  };
  return (
    <form class="change stack-editor" onSubmit={submit}>
      <label>
        Name of the stack
        <input name="stack" required pattern=".*\S.*" {...verbatimInput} />
      </label>
      <label>
        <span>
          Repository <span class="muted">as URL#BRANCH:DIRECTORY</span>
        </span>
        <input name="location" required placeholder="git@example.com:team/shop.git#main" {...verbatimInput} />
      </label>
      <label>
        <span>
          Compose files <span class="muted">separated by commas</span>
        </span>
        <input name="files" placeholder="compose.yaml" {...verbatimInput} />
      </label>
      <label>
        <span>
          Access token <span class="muted">for a private repository over HTTPS; SSH gets a generated deploy key</span>
        </span>
        <input name="credentials" type="password" autocomplete="off" />
      </label>
      <VariablesField />
      <label class="choice">
        <input type="checkbox" name="watch" defaultChecked />
        Deploy each new commit
      </label>
      {mayAct('admin') && (
        <>
          <label class="choice">
            <input type="checkbox" name="builds" />
            Let commits build images
          </label>
          <p class="muted">{gitBuildGrantWarning}.</p>
        </>
      )}
      <p role="alert" class="problem stack-message">
        {problem}
      </p>
      <div>
        <button type="submit">Deploy</button>
      </div>
    </form>
  );
}
