import { discardCopy, listCopies } from './api/copies.js';
import { drainWithVolumes } from './api/drain-node.js';
import { cancelMove, inspectMove, listMoves, startMove } from './api/moves.js';
import { withPathsInErrors } from './api/path-errors.js';
import { startPromotion } from './api/promotions.js';
import { removeEngineVolume, removeNamedVolume, removeVolumesOfStack } from './trash/removal-routes.js';

export const volumeDataRoutes = withPathsInErrors([
  { method: 'DELETE', pattern: '/shoal/volumes/{id}', access: 'operators', handle: removeNamedVolume, freesDisk: true },
  {
    method: 'DELETE',
    pattern: '/shoal/stacks/{name}/volumes',
    access: 'operators',
    handle: removeVolumesOfStack,
    freesDisk: true,
  },
  {
    method: 'DELETE',
    pattern: '/volumes/{name}',
    access: 'operators',
    handle: removeEngineVolume,
    freesDisk: true,
    isProxied: true,
  },
  { method: 'POST', pattern: '/shoal/volumes/{id}/move', access: 'operators', handle: startMove, supportsDryRun: true },
  {
    method: 'POST',
    pattern: '/shoal/volumes/{id}/promote',
    access: 'operators',
    handle: startPromotion,
    supportsDryRun: true,
  },
  { method: 'GET', pattern: '/shoal/volume-moves', access: 'viewers', handle: listMoves },
  { method: 'GET', pattern: '/shoal/volume-moves/{id}', access: 'viewers', handle: inspectMove },
  { method: 'POST', pattern: '/shoal/volume-moves/{id}/cancel', access: 'operators', handle: cancelMove },
  { method: 'GET', pattern: '/shoal/volume-copies', access: 'viewers', handle: listCopies },
  { method: 'DELETE', pattern: '/shoal/volume-copies/{id}', access: 'operators', handle: discardCopy, freesDisk: true },
  {
    method: 'POST',
    pattern: '/shoal/nodes/{id}/drain',
    access: 'operatorsOfAll',
    handle: drainWithVolumes,
    supportsDryRun: true,
  },
]);
