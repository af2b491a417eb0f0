import type { ServiceRow } from '../../../api/dashboard/live-data.js';
import { useCluster } from '../../data/live-connection.js';
import { pageAddress } from '../../data/route.js';
import { LastLines } from '../logs/last-lines.js';
import { findShortages } from './shortage.js';

const names_max = 5;

/** Why the service has fewer replicas than it should, in words. */
export function Shortages({ service }: { service: ServiceRow }) {
  const cluster = useCluster();
  const shortages = findShortages(cluster, service);
  // What an update waits for is said with its progress.
  const isUpdating = ['updating', 'rollback_started'].includes(service.update?.state ?? '');
  if (isUpdating ? shortages.every(({ advice }) => advice === '') : shortages.length === 0) return null;
  const { running, desired } = cluster.replicas(service);
  return (
    <section aria-label="Why replicas are missing" class="shortages">
      <h2>
        {running} of {desired} replicas run, because
      </h2>
      <ul>
        {shortages.map(({ tasks, reason, advice, failed }) => (
          <li key={reason}>
            <p>
              <b>
                {tasks.slice(0, names_max).join(', ')}
                {tasks.length > names_max && ` and ${tasks.length - names_max} more`}
              </b>
              : {reason}
            </p>
            {advice !== '' && <p class="muted">{advice}</p>}
            {failed !== undefined && (
              <>
                <LastLines task={failed} />
                <a href={`${pageAddress('services', service.id, 'logs')}?task=${failed}`}>Its whole log</a>
              </>
            )}
          </li>
        ))}
      </ul>
    </section>
  );
}
