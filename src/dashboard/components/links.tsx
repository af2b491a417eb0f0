import { pageAddress } from '../data/route.js';
import { breakable } from './breakable.js';

/** Links to the pages of services or networks. `none`: what is shown when there are none. */
export function Links(props: {
  page: 'services' | 'networks';
  to: readonly { id: string; name: string }[];
  none?: string;
}) {
  const { page, to, none } = props;
  if (to.length === 0) return none === undefined ? null : <span class="muted">{none}</span>;
  return (
    <span class="links">
      {to.map(({ id, name }) => (
        <a key={id} href={pageAddress(page, id)}>
          {breakable(name)}
        </a>
      ))}
    </span>
  );
}
