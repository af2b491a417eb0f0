import type { ServiceRow } from '../../../api/dashboard/live-data.js';
import { isOneOf } from '../../../model/collections.js';
import { pageAddress } from '../../data/route.js';
import { TaskOutput } from '../logs/task-output.js';

/** Why the service has fewer replicas than it should, in words. */
export function Shortages({ service }: { service: ServiceRow }) {
  const { Ready, Desired, Shortages: shortages } = service.health;
  // What an update waits for is said with its progress.
  const isUpdating = isOneOf(service.health.Update?.State, ['updating', 'rollback_started']);
  if (isUpdating ? shortages.every(({ Remedy, Excerpts }) => Remedy === '' && !Excerpts) : shortages.length === 0)
    return null;
  return (
    <section aria-label="Why replicas are missing" class="shortages">
      <h2>
        {Ready} of {Desired} replicas run, because
      </h2>
      <ul>
        {shortages.map(({ Tasks, Message, Remedy, TaskID: failed, Excerpts }) => (
          <li key={Message}>
            <p>
              <b>{Tasks}</b>: {Message}
            </p>
            {Remedy !== '' && <p class="muted">{Remedy}</p>}
            {failed !== undefined && (
              <>
                <TaskOutput task={failed} excerpts={Excerpts} />
                <a href={`${pageAddress('services', service.id, 'logs')}?task=${failed}`}>Full log</a>
              </>
            )}
          </li>
        ))}
      </ul>
    </section>
  );
}
