import { Dialog } from '../../../dashboard/components/dialog.js';
import { DayAndTime } from '../../../dashboard/components/time.js';
import { joinedNames } from '../../../model/text.js';
import { formatSpan } from '../../../model/units.js';
import { usePlannedChange } from './planned-change.js';
import type { ShownMove } from './volume-state.js';

/** A copy by its ID, or the newest standby of the volume on a node that has lost it. */
export type Promotion = { name: string; copyID: string } | { name: string; nodeID: string };

/** Shows the dry run, and begins the promotion once the user agrees. */
export function PromoteDialog(props: { promotion: Promotion; onBegun: () => void; onClose: () => void }) {
  const { promotion } = props;
  // A standby is not named again when the user agrees: if its source has come back meanwhile, the request must fail.
  const query = new URLSearchParams('nodeID' in promotion ? { node: promotion.nodeID } : {});
  const path = `/shoal/volumes/${encodeURIComponent(promotion.name)}/promote?${query}`;
  const body = 'copyID' in promotion ? { Copy: promotion.copyID } : {};
  const { plan, problem, mayBegin, begin } = usePlannedChange(
    path,
    body,
    `The promotion of ${promotion.name}`,
    props.onBegun,
  );
  const buttons = (
    <>
      <button type="button" onClick={props.onClose}>
        Cancel
      </button>
      <button type="button" class="danger" disabled={!mayBegin} onClick={() => begin(body)}>
        {plan === undefined ? 'Promote' : `Continue on ${plan.ToNode}`}
      </button>
    </>
  );
  return (
    <Dialog title={`Promote a copy of ${promotion.name}`} onClose={props.onClose} actions={buttons}>
      <div class="change">
        {problem !== '' && (
          <p role="alert" class="problem">
            {problem}
          </p>
        )}
        {plan !== undefined && <ReplacementPlan plan={plan} />}
        {plan === undefined && problem === '' && <p class="muted">Preparing the preview …</p>}
      </div>
    </Dialog>
  );
}

/** Of a promotion or a restore. */
export function ReplacementPlan({ plan }: { plan: ShownMove }) {
  const { Volumes = [], Services = [], FromNode, ToNode, StateAt = '', Warnings = [] } = plan;
  return (
    <>
      <p>
        {`${joinedNames(Volumes, 'and')} will continue on ${ToNode} from the ${plan.Kind === 'restore' ? 'backup' : 'copy'} of `}
        {StateAt ? <DayAndTime time={StateAt} /> : 'an unknown time'}
        {StateAt ? `, ${formatSpan(Date.now() - Date.parse(StateAt))} old. ` : '. '}
        <b>Later writes will be missing.</b>
      </p>
      {Services.length > 0 && <p>{`The tasks of ${joinedNames(Services, 'and')} restart on ${ToNode}.`}</p>}
      {FromNode && !plan.IsFromNodeRemoved && <p>{`The previous data goes to the trash on ${FromNode}.`}</p>}
      {Warnings.map((warning) => (
        <p key={warning} class="change-warning">
          {warning}
        </p>
      ))}
    </>
  );
}
