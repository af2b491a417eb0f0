import * as features from '../features/routes.js';
import { sessionRoutes } from './access/session.js';
import { accessTokenRoutes } from './access/tokens.js';
import { builderRoutes } from './builds/builders.js';
import { liveRoutes } from './dashboard/live-routes.js';
import { uiRoutes } from './dashboard/ui-routes.js';
import type { Route } from './http/router.js';
import { logRoutes } from './logs/logs.js';
import { monitoringRoutes } from './metrics/monitoring-routes.js';
import { containerNetworkRoutes } from './networks/container-networks.js';
import { networkRoutes } from './networks/networks.js';
import { backupRoutes } from './objects/backup.js';
import { nodeRoutes } from './objects/nodes.js';
import { secretOrConfigRoutes } from './objects/secrets-and-configs.js';
import { swarmRoutes } from './objects/swarm.js';
import { taskRoutes } from './objects/tasks.js';
import { serviceRoutes } from './services/services.js';
import { updateControlRoutes } from './services/update-control.js';
import { eventRoutes } from './system/events.js';
import { statusRoutes } from './system/status-routes.js';
import { systemRoutes } from './system/system.js';
import { volumeRoutes } from './volumes/volumes.js';

// The Docker Engine API. A request comes in at server.ts; the table below finds its handler, which reads it and responds with http/, and reads
// or proposes to change the cluster's state through backend.ts. A request that matches no route is proxied to an engine by engine/.

/** Every endpoint that we answer ourselves. */
export const routes: readonly Route[] = [
  ...systemRoutes,
  ...statusRoutes,
  ...eventRoutes,
  ...swarmRoutes,
  ...backupRoutes,
  ...nodeRoutes,
  ...serviceRoutes,
  ...updateControlRoutes,
  ...taskRoutes,
  ...logRoutes,
  ...secretOrConfigRoutes('Secret'),
  ...secretOrConfigRoutes('Config'),
  ...networkRoutes,
  ...containerNetworkRoutes,
  ...volumeRoutes,
  ...monitoringRoutes,
  ...sessionRoutes,
  ...uiRoutes,
  ...liveRoutes,
  ...accessTokenRoutes,
  ...builderRoutes,
  ...Object.values<readonly Route[]>(features).flat(),
];
