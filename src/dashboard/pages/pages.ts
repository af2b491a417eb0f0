import * as features from '../../features/panels.js';
import type { FeaturePanels, PageEntry } from '../feature-panels.js';
import { ServicePage } from '../service/service-page.js';
import { EventsPage } from './events.js';
import { NetworksPage } from './networks.js';
import { NodesPage } from './nodes.js';
import { OverviewPage, ProblemCount } from './overview.js';
import { StacksPage } from './stacks.js';
import { StoredFilesPage } from './stored-files.js';

/** The first one is where the dashboard begins. */
export const pages: readonly PageEntry[] = [
  { name: 'overview', title: 'Overview', Component: OverviewPage, Count: ProblemCount },
  { name: 'stacks', title: 'Services', Component: StacksPage },
  { name: 'nodes', title: 'Nodes', Component: NodesPage },
  { name: 'networks', title: 'Networks', Component: NetworksPage },
  { name: 'files', title: 'Secrets', Component: StoredFilesPage },
  ...Object.values<FeaturePanels>(features).flatMap((one) => one.pages ?? []),
  { name: 'events', title: 'Events', Component: EventsPage },
  { name: 'services', title: '', parent: 'stacks', Component: ServicePage },
];
