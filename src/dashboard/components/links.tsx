import { pageAddress } from '../data/route.js';

/** Links to the pages of services or networks, in one line. `none`: what is shown when there are none. */
export function Links(props: {
  page: 'services' | 'networks';
  to: readonly { id: string; name: string }[];
  none?: string;
}) {
  const { page, to, none } = props;
  if (to.length === 0 && none !== undefined) return <span class="muted">{none}</span>;
  return (
    <span class="links">
      {to.map(({ id, name }) => (
        <a key={id} href={pageAddress(page, id)}>
          {name}
        </a>
      ))}
    </span>
  );
}
