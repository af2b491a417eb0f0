import { Links } from '../../../dashboard/components/links.js';
import { Status, type Tone } from '../../../dashboard/components/status.js';
import { Table } from '../../../dashboard/components/table.js';
import { useCluster } from '../../../dashboard/data/live-connection.js';
import { mayAct } from '../../../dashboard/data/session.js';
import { isOneOf } from '../../../model/collections.js';
import { wordsOf } from '../move-words.js';
import { LastGoodBackup } from './backup-table.js';
import { CopyAge } from './copy-table.js';
import type { Promotion } from './promote-dialog.js';
import { Nothing, placeColumns } from './volume-columns.js';
import type { ShownBackup, ShownVolume } from './volume-state.js';

const states: Readonly<Record<string, readonly [Tone, string]>> = {
  'in-use': ['good', 'in use'],
  unused: ['idle', 'unused'],
  unknown: ['idle', 'no service uses it'],
  missing: ['bad', 'missing'],
  'given-up': ['warning', 'given up'],
};

export function VolumeTable(props: {
  volumes: readonly ShownVolume[];
  backups: readonly ShownBackup[];
  onMove: (volume: ShownVolume) => void;
  onBackUp: (volume: ShownVolume) => void;
  onRestore: (volume: ShownVolume) => void;
  onPromote: (promotion: Promotion) => void;
}) {
  const cluster = useCluster();
  const services = new Map(cluster.list('services').map((service) => [service.name, service]));
  const down = new Set(cluster.list('nodes').flatMap(({ id, state }) => (state === 'down' ? id : [])));
  const stateOf = ({ State = 'unknown', NodeID = '', Move }: ShownVolume): readonly [Tone, string] => {
    if (Move) return ['busy', `${wordsOf(Move).doing} ${Move.ToNode}`];
    return down.has(NodeID) && State !== 'given-up' ? ['bad', 'node is down'] : (states[State] ?? ['idle', State]);
  };
  const backupOf = ({ Name = '', NodeID }: ShownVolume) =>
    props.backups.find((one) => one.NodeID === NodeID && one.Volumes?.includes(Name));
  const actionsOf = (volume: ShownVolume) => {
    const { Name = '', Node, NodeID = '', Storage, State, Move, Standbys = [] } = volume;
    if (Move || Storage !== 'local') return null;
    const [backup, isAtHand] = [backupOf(volume), !down.has(NodeID) && !isOneOf(State, ['missing', 'given-up'])];
    const mayPromote = Standbys.some(({ IsPromotable, IsSourceLost }) => IsPromotable && IsSourceLost);
    const promote = () => props.onPromote({ name: Name, nodeID: NodeID });
    const button = (text: string, object: string, act: (volume: ShownVolume) => void) => (
      <button type="button" aria-label={`${text} ${object}`} onClick={() => act(volume)}>
        {text}
      </button>
    );
    return (
      <>
        {mayPromote && button('Promote', `a standby of ${Name} of ${Node}`, promote)}
        {isAtHand && !mayPromote && button('Move', `${Name} from ${Node}`, props.onMove)}{' '}
        {isAtHand && backup && !backup.Run && button('Back up', `${Name} on ${Node}`, props.onBackUp)}{' '}
        {backup && State !== 'given-up' && button('Restore', `${Name} of ${Node}`, props.onRestore)}
      </>
    );
  };
  return (
    <Table<ShownVolume>
      label="volumes"
      rows={props.volumes}
      keyOf={({ ID = '' }) => ID}
      empty="No volumes."
      columns={[
        ...placeColumns,
        {
          title: 'State',
          render(volume) {
            const [tone, text] = stateOf(volume);
            return <Status tone={tone}>{text}</Status>;
          },
        },
        { title: 'Standby copies', isSecondary: true, render: standbysOf },
        {
          title: 'Last backup',
          isSecondary: true,
          render(volume) {
            const backup = backupOf(volume);
            return backup ? <LastGoodBackup backup={backup} /> : <Nothing />;
          },
        },
        { title: 'Storage', isSecondary: true, render: ({ Storage }) => Storage },
        {
          title: 'Used by',
          isWide: true,
          isSecondary: true,
          render: ({ Services = [] }) => (
            <Links page="services" to={Services.flatMap((name) => services.get(name) ?? [])} none="no service" />
          ),
        },
        { title: 'Action', isHidden: !mayAct('operate'), render: actionsOf },
      ]}
    />
  );
}

function standbysOf({ Standbys = [] }: ShownVolume) {
  if (Standbys.length === 0) return <Nothing />;
  return Standbys.map((copy, at) => (
    <span key={copy.ID}>
      {at > 0 && ', '}
      {copy.Node} (<CopyAge copy={copy} />)
    </span>
  ));
}
