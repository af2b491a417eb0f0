import { useState } from 'preact/hooks';
import { announce } from '../../../dashboard/components/announcer.js';
import { Dialog } from '../../../dashboard/components/dialog.js';
import { LossConsent } from '../../../dashboard/components/loss-consent.js';
import { Status, type Tone } from '../../../dashboard/components/status.js';
import { ApiError } from '../../../dashboard/data/api.js';
import { lossesOf } from '../../../dashboard/data/losses.js';
import { PreviewDetails } from '../../../dashboard/service/changes/preview-details.js';
import { imageLabel } from '../../../model/service/stack-label.js';
import { deploymentLabels } from '../labels.js';
import type { ShownResult, TriedChange } from './requests.js';

type ShownStep = NonNullable<ShownResult['Steps']>[number];

const actions: Readonly<Record<string, readonly [string, Tone]>> = {
  create: ['is created', 'good'],
  update: ['is updated', 'busy'],
  replace: ['is removed and recreated', 'warning'],
  remove: ['is removed', 'bad'],
  affect: ['is unchanged, but its tasks are affected', 'warning'],
  none: ['is unchanged', 'idle'],
};

const isChange = ({ Action }: ShownStep) => Action !== 'none' && Action !== 'affect';

const changedMeanwhile = 'The stack has changed in the meantime. This is what would happen now:';

export const bringIntoView = (element: Element | null) => element?.scrollIntoView({ block: 'nearest' });

/** Shows what the dry run has found, and makes the change once the user agrees. */
export function StepsDialog(props: {
  title: string;
  tried: TriedChange;
  /** What the button says. */
  action: string;
  /** What speaks against the change; '' for nothing. */
  warning?: string;
  onDone: () => void;
  onClose: () => void;
}) {
  const [tried, setTried] = useState(props.tried);
  const [problem, setProblem] = useState('');
  const [isSending, setSending] = useState(false);
  const [acceptsLosses, setAcceptsLosses] = useState(false);
  const { Steps: steps = [], Warnings: warnings = [] } = tried.result;
  const applyOrTryAgain = async () => {
    try {
      await tried.apply();
    } catch (error) {
      const isOutdated = (error instanceof ApiError && error.code === 'conflict') || lossesOf(error).length > 0;
      if (!isOutdated) throw error;
      setTried(await tried.repeat());
      setAcceptsLosses(false);
      return setProblem(changedMeanwhile);
    }
    announce(`${props.title}: begun`);
    props.onDone();
  };
  const apply = async () => {
    setSending(true);
    setProblem('');
    await applyOrTryAgain().catch((error: Error) => setProblem(error.message));
    setSending(false);
  };
  const isQuiet = ({ Action, Warnings = [] }: ShownStep) => Action === 'none' && Warnings.length === 0;
  const unchanged = steps.filter(isQuiet).map(({ Name }) => Name);
  const skippedJobs = steps.filter(({ IsSkippedJob }) => IsSkippedJob).map(({ Name }) => Name);
  const changesAnything = steps.some(isChange);
  const mayApply = changesAnything && (tried.losses.length === 0 || acceptsLosses);
  const buttons = (
    <>
      <button type="button" onClick={props.onClose}>
        Cancel
      </button>
      <button type="button" class="primary" disabled={isSending || !mayApply} onClick={apply}>
        {props.action}
      </button>
    </>
  );
  return (
    <Dialog title={props.title} onClose={props.onClose} actions={buttons}>
      <div class="change">
        {problem !== '' && (
          <p role="alert" class="problem" ref={bringIntoView}>
            {problem}
          </p>
        )}
        {[props.warning, ...warnings].filter(Boolean).map((warning) => (
          <p key={warning} class="change-warning stack-message">
            {warning}
          </p>
        ))}
        <LossConsent losses={tried.losses} isGiven={acceptsLosses} onChange={setAcceptsLosses} />
        {!changesAnything && <p>Nothing would change.</p>}
        {skippedJobs.length > 0 && (
          <p class="muted">
            Skipped jobs: {skippedJobs.join(', ')}. With the label {deploymentLabels.jobRun.name}=always, a job runs
            with every deployment. To run jobs in a rollback, add --run-jobs on the command line.
          </p>
        )}
        {steps.map((step) => !isQuiet(step) && <Step key={`${step.Kind} ${step.Name}`} step={step} />)}
        {changesAnything && unchanged.length > 0 && <p class="muted">Unchanged: {unchanged.join(', ')}</p>}
      </div>
    </Dialog>
  );
}

function Step({ step }: { step: ShownStep }) {
  const { Kind, Name, Action = '', Image, Changes = [], Warnings = [], WaitsFor = [], Preview } = step;
  const hasOtherImage = Changes.some(({ Field }) => Field?.endsWith('.Image'));
  const changes = Changes.filter(({ Field }) => !(hasOtherImage && Field?.includes(imageLabel))); // it says the same
  const [words, tone] = actions[Action] ?? [Action, 'idle'];
  return (
    <article class="stack-step" aria-label={`${Kind} ${Name}`}>
      <Status tone={tone}>
        {Kind} <b>{Name}</b> {words}
      </Status>
      {Action === 'create' && Image && <p class="muted">{[Image, ...WaitsFor].join('; ')}</p>}
      <PreviewDetails
        preview={{ ...Preview, Changes: changes, Warnings }}
        service={Name}
        hasTasks={Kind === 'service'}
      />
    </article>
  );
}
