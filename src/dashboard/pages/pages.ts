import type { ComponentType } from 'preact';
import { ServicePage } from '../service/service-page.js';
import { EventsPage } from './events.js';
import { NetworksPage } from './networks.js';
import { NodesPage } from './nodes.js';
import { OverviewPage, ProblemCount } from './overview.js';
import { StacksPage } from './stacks.js';
import { StoredFilesPage } from './stored-files.js';

/** `path`: the segments of the address after the page's name. */
export type PageComponent = ComponentType<{ path: readonly string[] }>;

interface PageEntry {
  /** First segment of its address. */
  name: string;
  /** In the navigation; '' if it is reached from other pages only. */
  title: string;
  /** The page that the navigation marks instead, if this one is not in it. */
  parent?: string;
  Component: PageComponent;
  /** A number beside the title. */
  Count?: ComponentType;
}

/** The first one is where the dashboard begins. */
export const pages: readonly PageEntry[] = [
  { name: 'overview', title: 'Overview', Component: OverviewPage, Count: ProblemCount },
  { name: 'stacks', title: 'Services', Component: StacksPage },
  { name: 'nodes', title: 'Nodes', Component: NodesPage },
  { name: 'networks', title: 'Networks', Component: NetworksPage },
  { name: 'files', title: 'Secrets', Component: StoredFilesPage },
  { name: 'events', title: 'Events', Component: EventsPage },
  { name: 'services', title: '', parent: 'stacks', Component: ServicePage },
];
