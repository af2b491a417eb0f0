import { useEffect, useState } from 'preact/hooks';
import { Dialog } from '../../../dashboard/components/dialog.js';
import { requestJSON } from '../../../dashboard/data/api.js';
import { bytesText } from '../../../dashboard/data/format.js';
import { useCluster } from '../../../dashboard/data/live-connection.js';
import type { ApiType } from '../../../model/encoding/api-type.js';
import type { BackupSnapshot, BackupSnapshotList, VolumeRestore } from '../../../model/types.js';
import { shortTime } from '../../../model/wording.js';
import { usePlannedChange } from './planned-change.js';
import { ReplacementPlan } from './promote-dialog.js';
import type { ShownVolume } from './volume-state.js';

/** Shows the dry run for a snapshot and a node, and begins that restore once the user agrees. */
export function RestoreDialog(props: { volume: ShownVolume; onBegun: () => void; onClose: () => void }) {
  const { Name = '', NodeID = '' } = props.volume;
  const nodes = useCluster()
    .list('nodes')
    .filter(({ state }) => state === 'ready');
  const [choice, setChoice] = useState({ Snapshot: '', Node: '' });
  const [snapshots, setSnapshots] = useState<BackupSnapshot[]>([]);
  useEffect(() => {
    requestJSON<BackupSnapshotList>('POST', '/shoal/volume-snapshots', {
      body: { Volume: Name, Node: choice.Node },
    }).then(
      ({ Snapshots }) => setSnapshots(Snapshots.filter(({ IsDump, Path }) => !IsDump && !Path).reverse()),
      () => {}, // the dry run reads the same repository, and shows the error
    );
  }, [choice.Node]);
  const path = `/shoal/volumes/${encodeURIComponent(Name)}/restore?node=${NodeID}`;
  const { plan, problem, mayBegin, forget, begin } = usePlannedChange<ApiType<VolumeRestore>>(
    path,
    choice,
    `The restore of ${Name}`,
    props.onBegun,
  );
  const select = (field: keyof typeof choice, options: string[][]) => (
    <label>
      {field}
      <select
        value={choice[field]}
        onChange={({ currentTarget }) => {
          forget();
          setChoice({ ...choice, [field]: currentTarget.value });
        }}
      >
        {options.map(([id, text]) => (
          <option key={id} value={id}>
            {text}
          </option>
        ))}
      </select>
    </label>
  );
  const agreed = { Snapshot: plan?.Snapshot?.ID, Node: plan?.Move?.ToNodeID, Replace: Boolean(plan?.Replaces?.length) };
  const Warnings = [...(plan?.SnapshotWarnings ?? []), ...(plan?.Move?.Warnings ?? [])];
  const buttons = (
    <>
      <button type="button" onClick={props.onClose}>
        Cancel
      </button>
      <button type="button" class="danger" disabled={!mayBegin} onClick={() => begin(agreed)}>
        {plan === undefined ? 'Restore' : `Restore on ${plan.Move?.ToNode}`}
      </button>
    </>
  );
  return (
    <Dialog title={`Restore ${Name}`} onClose={props.onClose} actions={buttons}>
      <div class="change">
        {select('Snapshot', [['', 'Newest good snapshot'], ...snapshots.map((one) => [one.ID, describeSnapshot(one)])])}
        {select('Node', [['', 'Current node, or any node if it is lost'], ...nodes.map(({ id, name }) => [id, name])])}
        {problem !== '' && (
          <p role="alert" class="problem">
            {problem}
          </p>
        )}
        {plan?.Move && <ReplacementPlan plan={{ ...plan.Move, Warnings }} />}
        {plan === undefined && problem === '' && <p class="muted">Reading the repository …</p>}
      </div>
    </Dialog>
  );
}

const describeSnapshot = ({ Time, Size = 0, Series, Suspicion, Direct }: BackupSnapshot) =>
  `${shortTime(Time)}, ${bytesText(Size)}, ${Series}${Direct?.length ? ' (direct)' : ''}${Suspicion ? ' (suspect)' : ''}`;
