import type { JSX } from 'preact';
import type { NodeRow, ServiceRow } from '../../api/dashboard/live-data.js';
import type { TaskState } from '../../model/types.js';

/** What a state means for somebody who looks for problems. Each has a shape of its own, for those who do not tell colours apart. */
export type Tone = 'good' | 'busy' | 'warning' | 'bad' | 'idle';

const shapes: Readonly<Record<Tone, JSX.Element>> = {
  good: <circle cx="6" cy="6" r="4.500" />,
  busy: (
    <>
      <circle cx="6" cy="6" r="4" fill="none" stroke="currentColor" stroke-width="1.500" />
      <path d="M6 2a4 4 0 0 1 0 8z" />
    </>
  ),
  warning: <path d="M6 1l5.200 9.500H.800z" />,
  bad: <path d="M6 .500L11.500 6 6 11.500.500 6z" />,
  idle: <circle cx="6" cy="6" r="4" fill="none" stroke="currentColor" stroke-width="1.500" />,
};

/** A state as a word with its shape and colour. */
export function Status({ tone, children, title }: { tone: Tone; children: preact.ComponentChildren; title?: string }) {
  return (
    <span class={`status ${tone}`} title={title}>
      <svg viewBox="0 0 12 12" width="10" height="10" aria-hidden="true">
        {shapes[tone]}
      </svg>
      <span>{children}</span>
    </span>
  );
}

const taskTones: Readonly<Record<string, Tone>> = {
  running: 'good',
  complete: 'good',
  failed: 'bad',
  rejected: 'bad',
  orphaned: 'bad',
  shutdown: 'idle',
  remove: 'idle',
  pending: 'warning',
};

export function taskTone(state: TaskState): Tone {
  return taskTones[state] ?? 'busy';
}

export function TaskStatus({ state, title }: { state: TaskState; title?: string }) {
  return (
    <Status tone={taskTone(state)} {...(title && { title })}>
      {state}
    </Status>
  );
}

export function NodeStatus({
  state,
  availability,
  diskTrouble,
}: Pick<NodeRow, 'state' | 'availability' | 'diskTrouble'>) {
  if (state !== 'ready') return <Status tone="bad">{state}</Status>;
  if (diskTrouble && availability === 'active') return <Status tone="warning">{diskTrouble}</Status>;
  if (availability === 'active') return <Status tone="good">ready</Status>;
  return <Status tone="idle">{availability === 'drain' ? 'drained' : 'paused'}</Status>;
}

const updateWords: Readonly<Record<string, readonly [Tone, string]>> = {
  updating: ['busy', 'updating'],
  paused: ['bad', 'update paused'],
  rollback_started: ['warning', 'rolling back'],
  rollback_paused: ['bad', 'rollback paused'],
  rollback_completed: ['warning', 'rolled back'],
};
/** How long a finished rollback is still shown. */
const rolledBack_ms = 60 * 60 * 1000;

/** What a service's update does, or why the service does not run what it was last told to; nothing after a good one. */
export function UpdateStatus({ health: { Update: update } }: Pick<ServiceRow, 'health'>) {
  const [tone, words] = updateWords[update?.State ?? ''] ?? [];
  if (update === undefined || tone === undefined) return null;
  const isOver = update.State === 'rollback_completed';
  if (isOver && Date.now() - Date.parse(update.StartedAt) > rolledBack_ms) return null;
  return <Status tone={tone}>{words}</Status>;
}

/** `2 of 3`, or why a service needs none. */
export function Replicas({ health: { State, IsUp, Ready, Desired, Message } }: Pick<ServiceRow, 'health'>) {
  const isDown = Ready === 0 || (State === 'failing' && Ready === Desired);
  const tone = IsUp ? (Desired === 0 ? 'idle' : Ready < Desired ? 'busy' : 'good') : isDown ? 'bad' : 'warning';
  return (
    <Status tone={tone} title={Message ?? State}>
      {Message === undefined ? `${Ready} of ${Desired}` : State}
    </Status>
  );
}
