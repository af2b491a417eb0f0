import { Status, type Tone } from '../../../dashboard/components/status.js';
import { Table } from '../../../dashboard/components/table.js';
import { Ago } from '../../../dashboard/components/time.js';
import { bytesText } from '../../../dashboard/data/format.js';
import { mayAct } from '../../../dashboard/data/session.js';
import { formatSeconds, hasEnded, lossText, wordsOf } from '../move-words.js';
import type { ShownMove } from './volume-state.js';

/** The newest first. */
export function MoveTable({ moves, onCancel }: { moves: readonly ShownMove[]; onCancel: (move: ShownMove) => void }) {
  const namesOf = ({ Volumes = [] }: ShownMove) => Volumes.join(', ');
  return (
    <Table<ShownMove>
      label="moves"
      rows={[...moves].reverse()}
      keyOf={({ ID = '' }) => ID}
      empty="No moves."
      columns={[
        { title: 'Volumes', render: namesOf },
        { title: 'Kind', render: (move) => `${move.IsAutomatic ? 'automatic ' : ''}${wordsOf(move).noun}` },
        { title: 'Nodes', render: ({ FromNode, ToNode }) => [...new Set([FromNode || ToNode, ToNode])].join(' → ') },
        { title: 'State', isWide: true, render: (move) => <MoveState move={move} /> },
        {
          title: 'Progress',
          isSecondary: true,
          render: (move) =>
            move.Phase === 'filling' &&
            (move.TotalBytes ?? 0) > 0 && (
              <progress aria-label={`Pass of ${namesOf(move)}`} value={move.DoneBytes ?? 0} max={move.TotalBytes} />
            ),
        },
        { title: 'Age', isNumeric: true, isSecondary: true, render: ({ CreatedAt = '' }) => <Ago time={CreatedAt} /> },
        {
          title: 'Action',
          isHidden: !mayAct('operate') || moves.every(hasEnded),
          render: (move) =>
            move.IsCancellable && (
              <button
                type="button"
                aria-label={`Cancel the ${wordsOf(move).noun} of ${namesOf(move)}`}
                onClick={() => onCancel(move)}
              >
                Cancel
              </button>
            ),
        },
      ]}
    />
  );
}

function MoveState({ move }: { move: ShownMove }) {
  const [tone, text] = stateOfMove(move);
  return (
    <Status tone={tone} title={text}>
      {text}
    </Status>
  );
}

function stateOfMove(move: ShownMove): [Tone, string] {
  const { Phase, Message = '', SentBytes = 0, PauseMilliseconds } = move;
  if (Phase === 'failed') return move.IsCancelled ? ['idle', Message] : ['bad', `${Message}: ${move.Error}`];
  if (Phase !== 'done') return ['busy', Message];
  if (move.LossMilliseconds) return ['warning', `${Message}: ${lossText(move)}`];
  if (move.Kind !== 'move') return ['good', Message];
  const pause = PauseMilliseconds ? `, paused for ${formatSeconds(PauseMilliseconds)}` : '';
  return ['good', `${Message}: ${bytesText(SentBytes)} sent${pause}`];
}
