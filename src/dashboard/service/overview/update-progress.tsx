import type { ServiceRow } from '../../../api/dashboard/live-data.js';
import { Status, type Tone } from '../../components/status.js';
import { Ago } from '../../components/time.js';
import { TaskOutput } from '../logs/task-output.js';

const titles: Readonly<Record<string, readonly [Tone, string]>> = {
  updating: ['busy', 'Update in progress'],
  paused: ['bad', 'Update paused'],
  completed: ['good', 'Updated'],
  rollback_started: ['warning', 'Rollback in progress'],
  rollback_paused: ['bad', 'Rollback paused'],
  rollback_completed: ['warning', 'Rolled back'],
};
/** How long a finished update is still shown. */
const shown_ms = 60 * 60 * 1000;

/** The last update or rollback: how far it is, and what it waits for. `change`: what it changes, '' if that is not known. */
export function UpdateProgress({ service, change }: { service: ServiceRow; change: string }) {
  const { State = '', StartedAt = '', Message, Culprit, Progress } = service.health.Update ?? {};
  const [tone, title] = titles[State] ?? [];
  if (tone === undefined || (!Progress && Date.now() - Date.parse(StartedAt) > shown_ms)) return null;
  return (
    <section aria-label="Update" class={`update ${tone}`}>
      <p>
        <Status tone={tone}>{title}</Status>
        {Progress && ` · ${Progress.Ready} of ${Progress.Desired} tasks updated, ${service.health.Ready} running`}
        {StartedAt && (
          <span class="muted">
            {' '}
            <span class="update-start">
              · began <Ago time={StartedAt} /> ago
            </span>
          </span>
        )}
      </p>
      {Progress && <progress max={Progress.Desired} value={Progress.Ready} aria-label="Updated tasks" />}
      {change !== '' && <p>Changed: {change}</p>}
      {Message && <p>{Message}</p>}
      {Culprit && <p>{Culprit.Message}</p>}
      {Culprit && Culprit.State !== 'rejected' && <TaskOutput task={Culprit.TaskID} excerpts={Culprit.Excerpts} />}
      {Progress && !State.endsWith('paused') && <p class="muted">{Progress.Message}</p>}
    </section>
  );
}
