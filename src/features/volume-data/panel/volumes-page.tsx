import { useState } from 'preact/hooks';
import { Links } from '../../../dashboard/components/links.js';
import { Empty, Page, Section } from '../../../dashboard/components/page.js';
import { SearchBox, useSearch } from '../../../dashboard/components/search-box.js';
import { Status, type Tone } from '../../../dashboard/components/status.js';
import { Table, type TableColumn } from '../../../dashboard/components/table.js';
import { DayAndTime } from '../../../dashboard/components/time.js';
import { request } from '../../../dashboard/data/api.js';
import { compareTexts } from '../../../dashboard/data/cluster-state.js';
import { bytesText } from '../../../dashboard/data/format.js';
import { useCluster } from '../../../dashboard/data/live-connection.js';
import { mayAct } from '../../../dashboard/data/session.js';
import { hasEnded } from '../move-words.js';
import { MoveDialog } from './move-dialog.js';
import { MoveTable } from './move-table.js';
import { type ShownMove, type ShownVolume, useUsage, useVolumes } from './volume-state.js';

const states: Readonly<Record<string, readonly [Tone, string]>> = {
  'in-use': ['good', 'in use'],
  unused: ['idle', 'unused'],
  unknown: ['idle', 'no service uses it'],
  missing: ['bad', 'missing'],
  'given-up': ['warning', 'given up'],
};

const nameOf = ({ CopyOf, Name = '' }: ShownVolume) => CopyOf || Name;

const placeColumns: readonly TableColumn<ShownVolume>[] = [
  { title: 'Name', sortBy: nameOf, render: nameOf },
  { title: 'Node', sortBy: ({ Node = '' }) => Node, render: ({ Node }) => Node },
  {
    title: 'Size',
    isNumeric: true,
    sortBy: ({ Size = -1 }) => Size,
    render: ({ Size = -1 }) => (Size < 0 ? <span class="muted">–</span> : bytesText(Size)),
  },
];

export function VolumesPage() {
  const [revision, setRevision] = useState(0);
  const [chosen, setChosen] = useState<ShownVolume>();
  const [problem, setProblem] = useState('');
  const { volumes, moves, failure } = useVolumes(revision);
  // Anonymous volumes come and go with tasks, and cannot move.
  const named = volumes?.filter(({ Anonymous, State }) => !Anonymous && State !== 'incoming');
  const { measured, warnings } = useUsage(named?.map(({ ID }) => ID).join());
  const matches = useSearch();
  const rows = (named ?? [])
    .filter((one) => matches(nameOf(one), one.Node, one.Owner?.Stack))
    .map((one) => withUsage(one, measured.get(one.ID ?? '')))
    .sort((a, b) => compareTexts(nameOf(a), nameOf(b)));
  const copies = rows.filter(({ Copy }) => Copy);
  const cancel = async ({ ID = '' }: ShownMove) => {
    setProblem('');
    await request('POST', `/shoal/volume-moves/${encodeURIComponent(ID)}/cancel`).catch((error: Error) =>
      setProblem(error.message),
    );
    setRevision((last) => last + 1);
  };
  const begun = () => {
    setChosen(undefined);
    setRevision((last) => last + 1);
  };
  return (
    <Page title="Volumes" aside={<SearchBox label="Search volumes" />}>
      {(problem || failure) && (
        <p role="alert" class="problem">
          {problem || failure}
        </p>
      )}
      {moves.length > 0 && (
        <Section title="Moves" note={moves.every(hasEnded) ? 'Of the last day.' : 'Tasks run until the last pass.'}>
          <MoveTable moves={moves} onCancel={cancel} />
        </Section>
      )}
      <Section title="Named volumes">
        {named === undefined ? (
          <Empty>Loading …</Empty>
        ) : (
          <VolumeTable volumes={rows.filter(({ Copy }) => !Copy)} onMove={setChosen} />
        )}
        {warnings.map((warning) => (
          <p key={warning} class="muted">
            {warning}
          </p>
        ))}
      </Section>
      {copies.length > 0 && (
        <Section title="Old copies" note="What moves have left. No task can start on them.">
          <Table<ShownVolume>
            label="old copies"
            rows={copies}
            keyOf={({ ID = '' }) => ID}
            empty="No old copies."
            columns={[...placeColumns, { title: 'Kept until', isWide: true, render: expiryOf }]}
          />
        </Section>
      )}
      {chosen && <MoveDialog volume={chosen} onBegun={begun} onClose={() => setChosen(undefined)} />}
    </Page>
  );
}

function withUsage(volume: ShownVolume, measured: ShownVolume | undefined): ShownVolume {
  const State = volume.State === 'unknown' && measured?.Services?.length === 0 ? measured.State : volume.State;
  return { ...volume, Size: measured?.Size, State };
}

function expiryOf({ Copy }: ShownVolume) {
  if (Copy?.Error) return <Status tone="bad">{Copy.Error}</Status>;
  if (Copy?.IsDiscarded) return 'is being removed';
  return Copy?.ExpiresAt ? <DayAndTime time={Copy.ExpiresAt} /> : 'it is discarded';
}

function VolumeTable({ volumes, onMove }: { volumes: readonly ShownVolume[]; onMove: (volume: ShownVolume) => void }) {
  const services = new Map(
    useCluster()
      .list('services')
      .map((service) => [service.name, service]),
  );
  const mayMove = ({ Storage, State = '', Move }: ShownVolume) =>
    Storage === 'local' && !Move && !['missing', 'given-up'].includes(State);
  return (
    <Table<ShownVolume>
      label="volumes"
      rows={volumes}
      keyOf={({ ID = '' }) => ID}
      empty="No volumes."
      columns={[
        ...placeColumns,
        {
          title: 'State',
          render({ State = '', Move }) {
            const [tone, text] = Move
              ? (['busy', `moves to ${Move.ToNode}`] as const)
              : (states[State] ?? ['idle', State]);
            return <Status tone={tone}>{text}</Status>;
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
        {
          title: 'Action',
          isHidden: !mayAct('operate'),
          render: (volume) =>
            mayMove(volume) && (
              <button
                type="button"
                aria-label={`Move ${volume.Name} from ${volume.Node}`}
                onClick={() => onMove(volume)}
              >
                Move
              </button>
            ),
        },
      ]}
    />
  );
}
