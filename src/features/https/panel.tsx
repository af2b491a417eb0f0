import type { FeaturePanels } from '../../dashboard/feature-panels.js';
import { RoutesPage } from './panel/routes-page.js';
import { ServiceRoutes } from './panel/service-routes.js';

export const httpsPanels: FeaturePanels = {
  Service: ServiceRoutes,
  pages: [{ name: 'routes', title: 'Routes', Component: RoutesPage }],
};
