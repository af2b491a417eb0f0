import { useState } from 'preact/hooks';
import { Dialog } from '../../../dashboard/components/dialog.js';
import { bytesText } from '../../../dashboard/data/format.js';
import { useCluster } from '../../../dashboard/data/live-connection.js';
import { joinedNames } from '../../../model/text.js';
import { usePlannedChange } from './planned-change.js';
import type { ShownMove, ShownVolume } from './volume-state.js';

/** Shows the dry run for the chosen node, and begins the move once the user agrees. */
export function MoveDialog(props: { volume: ShownVolume; onBegun: () => void; onClose: () => void }) {
  const { ID = '', Name, NodeID } = props.volume;
  const nodes = useCluster()
    .list('nodes')
    .filter(({ id, state, availability }) => id !== NodeID && state === 'ready' && availability === 'active');
  const [target, setTarget] = useState('');
  const path = `/shoal/volumes/${encodeURIComponent(ID)}/move`;
  const { plan, problem, mayBegin, forget, begin } = usePlannedChange(
    path,
    { Node: target },
    `The move of ${Name}`,
    props.onBegun,
  );
  const choose = (id: string) => {
    forget();
    setTarget(id);
  };
  const buttons = (
    <>
      <button type="button" onClick={props.onClose}>
        Cancel
      </button>
      <button type="button" class="primary" disabled={!mayBegin} onClick={() => begin({ Node: plan?.ToNodeID })}>
        {plan === undefined ? 'Move' : `Move to ${plan.ToNode}`}
      </button>
    </>
  );
  return (
    <Dialog title={`Move ${Name}`} onClose={props.onClose} actions={buttons}>
      <div class="change">
        <label>
          To
          <select value={target} onChange={(event) => choose(event.currentTarget.value)}>
            <option value="">Any eligible node</option>
            {nodes.map(({ id, name }) => (
              <option key={id} value={id}>
                {name}
              </option>
            ))}
          </select>
        </label>
        {problem !== '' && (
          <p role="alert" class="problem">
            {problem}
          </p>
        )}
        {plan !== undefined && <MovePlan plan={plan} />}
        {plan === undefined && problem === '' && <p class="muted">Measuring …</p>}
      </div>
    </Dialog>
  );
}

function MovePlan({ plan }: { plan: ShownMove }) {
  const { Volumes = [], Services = [], FromNode, ToNode, TotalBytes = -1, Warnings = [] } = plan;
  const size = TotalBytes < 0 ? '' : ` (${bytesText(TotalBytes)})`;
  return (
    <>
      <p>{`${joinedNames(Volumes, 'and')}${size} will be copied from ${FromNode} to ${ToNode}. The old copy goes to the trash.`}</p>
      {Services.length > 0 && (
        <p>{`The tasks of ${joinedNames(Services, 'and')} keep running during the copy, then stop for a last pass, and start on ${ToNode}.`}</p>
      )}
      {Warnings.map((warning) => (
        <p key={warning} class="change-warning">
          {warning}
        </p>
      ))}
    </>
  );
}
