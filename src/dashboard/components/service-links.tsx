import type { ServiceRow } from '../../api/dashboard/live-data.js';
import { pageAddress } from '../data/route.js';

/** The names of services, in one line. `none`: what is shown when there are none. */
export function ServiceLinks({ services, none }: { services: readonly ServiceRow[]; none: string }) {
  if (services.length === 0) return <span class="muted">{none}</span>;
  return (
    <span class="links">
      {services.map(({ id, name }) => (
        <a key={id} href={pageAddress('services', id)}>
          {name}
        </a>
      ))}
    </span>
  );
}
