import { type ComponentChildren, Fragment } from 'preact';
import type { LiveRows } from '../../api/dashboard/live-data.js';
import type { NamedTable } from '../data/cluster-state.js';
import { useCluster } from '../data/live-connection.js';
import { pageAddress } from '../data/route.js';
import { Empty, Page } from './page.js';

const titles = { nodes: 'Node', services: 'Service', networks: 'Network' };

/** The page of the object that an address names, or why there is none. */
export function ObjectPage<T extends NamedTable>(props: {
  table: T;
  reference: string;
  render: (row: LiveRows[T]) => ComponentChildren;
}) {
  const { table, reference } = props;
  const found = useCluster().find(table, reference);
  if (found.length === 1) return <Fragment key={found[0]!.id}>{props.render(found[0]!)}</Fragment>;
  return (
    <Page title={titles[table]}>
      <Empty>
        {found.length === 0
          ? `No ${titles[table].toLowerCase()} has the name or ID “${reference}”. It may have been removed.`
          : `Several ${table} match “${reference}”.`}
      </Empty>
      <ul class="plain-list">
        {found.map(({ id, name }) => (
          <li key={id}>
            <a href={pageAddress(table, id)}>
              {name} ({id})
            </a>
          </li>
        ))}
      </ul>
    </Page>
  );
}
