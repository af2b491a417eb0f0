import type { Mutant } from '../../mutants.js';

// `npm run simulate:mutants -- restarts`
export const restartMutants: readonly Mutant[] = [
  {
    name: 'a node that is not waited for while it changes its manager',
    file: 'manager/dispatcher/draining/drain-gate.js',
    find: 'return this.coversAllNodes();',
    replace: 'return true;',
  },
  {
    name: 'a node that is not waited for while its daemon is away',
    file: 'manager/dispatcher/draining/drain-coordinator.js',
    find: 'index, absentNodes())',
    replace: 'index)',
  },
  {
    name: 'a node without tasks that is not waited for once it is down',
    seed: 5,
    file: 'manager/dispatcher/draining/absent-nodes.js',
    find: ' || this.mayStillRoute(node)',
    replace: '',
  },
  {
    name: 'a node that leaves without saying that its routes are gone',
    file: 'worker/node-worker.js',
    find: 'this.#session.routesRemoved()',
    replace: '',
  },
];
