import { useEffect, useId, useRef, useState } from 'preact/hooks';
import { Page } from '../../../dashboard/components/page.js';
import { useCluster } from '../../../dashboard/data/live-connection.js';
import { pageAddress } from '../../../dashboard/data/route.js';
import { mayAct } from '../../../dashboard/data/session.js';
import { MissingRole } from '../../../dashboard/service/changes/change-dialog.js';
import { deployingRole, loadComposeFile, type TriedChange, tryChange } from './requests.js';
import { bringIntoView, StepsDialog } from './steps-dialog.js';

/** `path`: the stack to edit; without one, a new stack. */
export function EditorPage({ path: [stack] }: { path: readonly string[] }) {
  const title = stack === undefined ? 'Deploy a stack' : `Edit ${stack}`;
  const parent = { title: stack ?? 'Services', address: pageAddress('stacks', ...(stack ? [stack] : [])) };
  return (
    <Page title={title} parents={[parent]}>
      {mayAct(deployingRole) ? (
        <Editor edited={stack} />
      ) : (
        <MissingRole title={title} role={deployingRole} onClose={() => location.assign(parent.address)} />
      )}
    </Page>
  );
}

export const verbatimInput = { spellcheck: false, autocapitalize: 'off', autocomplete: 'off', wrap: 'off' } as const;

function Editor({ edited }: { edited: string | undefined }) {
  const services = useCluster().list('services');
  const [exported, setExported] = useState(edited === undefined ? '' : undefined);
  const [problem, setProblem] = useState('');
  const [isTrying, setTrying] = useState(false);
  const [shown, setShown] = useState<{ stack: string; tried: TriedChange; warning: string }>();
  useEffect(() => {
    if (edited !== undefined) loadComposeFile(edited).then(setExported, (error: Error) => setProblem(error.message));
  }, []);
  const warningFor = async (stack: string) => {
    if (edited === undefined) return services.some((one) => one.stack === stack) ? `The stack ${stack} exists.` : '';
    const isSame = (await loadComposeFile(stack).catch(() => '')) === exported;
    return isSame
      ? ''
      : 'The stack has changed since this text was loaded. Deploying it reverts those changes, as shown below.';
  };
  const submit = async (event: Event) => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    const stack = edited ?? String(form.get('stack')).trim();
    const body = { Compose: form.get('compose'), Variables: form.get('variables'), Prune: form.has('prune') };
    setTrying(true);
    setProblem('');
    try {
      setShown({ stack, tried: await tryChange(stack, 'compose', body), warning: await warningFor(stack) });
    } catch (error) {
      setProblem((error as Error).message);
    }
    setTrying(false);
  };
  const alert = problem !== '' && (
    <p role="alert" class="problem stack-message" ref={bringIntoView}>
      {problem}
    </p>
  );
  if (exported === undefined) return alert || <p class="loading">Loading …</p>;
  return (
    <>
      <form class="change stack-editor" onSubmit={submit}>
        {edited === undefined && (
          <label>
            Name of the stack
            <input name="stack" required pattern=".*\S.*" autocapitalize="off" autocomplete="off" />
          </label>
        )}
        <ComposeText initial={exported} />
        <VariablesField />
        <label class="choice">
          <input type="checkbox" name="prune" defaultChecked={edited !== undefined} />
          Remove services that are not in the file
        </label>
        {alert}
        <div>
          <button type="submit" disabled={isTrying}>
            {isTrying ? 'Preparing the preview …' : 'Preview changes'}
          </button>
        </div>
      </form>
      {shown && (
        <StepsDialog
          title={`Deploy ${shown.stack}`}
          tried={shown.tried}
          warning={shown.warning}
          action="Deploy"
          onDone={() => location.assign(pageAddress('stacks', shown.stack))}
          onClose={() => setShown(undefined)}
        />
      )}
    </>
  );
}

/** The form has its text as `variables`. */
export function VariablesField() {
  return (
    <label>
      <span>
        Variables <span class="muted">in .env format</span>
      </span>
      <textarea name="variables" rows={3} placeholder="NAME=value" {...verbatimInput} />
    </label>
  );
}

/** With the numbers of its lines, which messages name. */
function ComposeText({ initial }: { initial: string }) {
  const [text, setText] = useState(initial);
  const numbers = useRef<HTMLPreElement>(null);
  const id = useId();
  return (
    <div>
      <label for={id}>Compose file</label>
      <div class="numbered">
        <div aria-hidden="true">
          <pre ref={numbers}>
            {text
              .split('\n')
              .map((_, at) => at + 1)
              .join('\n')}
          </pre>
        </div>
        <textarea
          id={id}
          name="compose"
          required
          rows={16}
          value={text}
          onInput={(event) => setText(event.currentTarget.value)}
          onScroll={(event) => numbers.current?.style.setProperty('top', `${-event.currentTarget.scrollTop}px`)}
          {...verbatimInput}
        />
      </div>
    </div>
  );
}
