import { useState } from 'preact/hooks';
import { Dialog } from '../../dashboard/components/dialog.js';
import { LossConsent } from '../../dashboard/components/loss-consent.js';
import { request } from '../../dashboard/data/api.js';
import { useCluster } from '../../dashboard/data/live-connection.js';
import { accepting, type Loss, lossesOf } from '../../dashboard/data/losses.js';
import { mayAct } from '../../dashboard/data/session.js';
import type { FeaturePanels } from '../../dashboard/feature-panels.js';
import { stackPath } from '../stacks/panel/requests.js';

export const downtimePanels: FeaturePanels = {
  StackAction: ({ stack }) => (stack !== undefined && mayAct('operate') ? <StopOrStart stack={stack} /> : null),
};

const effects = {
  Stop: 'Its tasks stop, and visitors get the maintenance page. Its data, images and replica counts stay.',
  Start: 'Its services start again, in the order of their dependencies.',
};

function StopOrStart({ stack }: { stack: string }) {
  const services = useCluster().list('services');
  const [asked, setAsked] = useState<keyof typeof effects>();
  const [problem, setProblem] = useState('');
  const [losses, setLosses] = useState<readonly Loss[]>([]);
  const [acceptsLosses, setAcceptsLosses] = useState(false);
  const action = services.some((one) => one.stack === stack && one.health.IsStopped) ? 'Start' : 'Stop';
  const close = () => {
    setAsked(undefined);
    setProblem('');
    setLosses([]);
  };
  const showRefusal = (error: Error) => {
    setProblem(lossesOf(error).length > 0 ? '' : error.message);
    setLosses([...losses, ...lossesOf(error)]);
    setAcceptsLosses(false);
  };
  const send = () =>
    request('POST', stackPath(stack, asked!.toLowerCase()), { headers: accepting(losses) }).then(close, showRefusal);
  return (
    <>
      <button type="button" onClick={() => setAsked(action)}>
        {action}
      </button>
      {asked && (
        <Dialog
          title={`${asked} ${stack}`}
          onClose={close}
          actions={
            <button type="button" class="primary" disabled={losses.length > 0 && !acceptsLosses} onClick={send}>
              {asked} the stack
            </button>
          }
        >
          <p>{effects[asked]}</p>
          <LossConsent losses={losses} isGiven={acceptsLosses} onChange={setAcceptsLosses} />
          <p role="alert" class="problem">
            {problem}
          </p>
        </Dialog>
      )}
    </>
  );
}
