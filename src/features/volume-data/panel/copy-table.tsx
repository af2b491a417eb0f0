import { Status } from '../../../dashboard/components/status.js';
import { Table } from '../../../dashboard/components/table.js';
import { Ago, DayAndTime } from '../../../dashboard/components/time.js';
import { mayAct } from '../../../dashboard/data/session.js';
import type { Promotion } from './promote-dialog.js';
import { nameOf, placeColumns } from './volume-columns.js';
import type { ShownCopy, ShownVolume } from './volume-state.js';

const purposes: Readonly<Record<string, string>> = {
  moved: 'left by a move',
  replaced: 'was replaced',
  staged: 'for a backup',
};

/** `parts`: the engines' volumes that have the data of copies. */
export function CopyTable(props: { parts: readonly ShownVolume[]; onPromote: (promotion: Promotion) => void }) {
  return (
    <Table<ShownVolume>
      label="copies"
      rows={props.parts}
      keyOf={({ ID = '' }) => ID}
      empty="No copies."
      columns={[
        ...placeColumns,
        { title: 'Kind', render: ({ Copy = {} }) => purposeOf(Copy) },
        { title: 'Current until', render: ({ Copy = {} }) => <CopyAge copy={Copy} /> },
        { title: 'Kept until', isWide: true, isSecondary: true, render: ({ Copy = {} }) => expiryOf(Copy) },
        {
          title: 'Action',
          isHidden: !mayAct('operate'),
          render: (part) =>
            part.Copy?.IsPromotable && (
              <button
                type="button"
                aria-label={`Promote the copy of ${nameOf(part)} on ${part.Node}`}
                onClick={() => props.onPromote({ name: nameOf(part), copyID: part.Copy?.ID ?? '' })}
              >
                Promote
              </button>
            ),
        },
      ]}
    />
  );
}

export function CopyAge({ copy: { Purpose, StateAt, CreatedAt = '' } }: { copy: ShownCopy }) {
  return Purpose === 'standby' && !StateAt ? (
    <span class="muted">not complete</span>
  ) : (
    <>
      <Ago time={StateAt || CreatedAt} /> ago
    </>
  );
}

function purposeOf({ Purpose = 'incoming', SourceNode }: ShownCopy) {
  if (Purpose === 'outdated') return <Status tone="warning">outdated</Status>;
  return Purpose === 'standby' ? `standby for ${SourceNode}` : (purposes[Purpose] ?? Purpose);
}

function expiryOf({ Purpose, Error: error, IsDiscarded, ExpiresAt }: ShownCopy) {
  if (error)
    return (
      <Status tone="bad" title={error}>
        {error}
      </Status>
    );
  if (IsDiscarded) return 'is being removed';
  if (ExpiresAt) return <DayAndTime time={ExpiresAt} />;
  return Purpose === 'standby' ? 'the next update' : Purpose === 'staged' ? 'the backup ends' : 'you discard it';
}
