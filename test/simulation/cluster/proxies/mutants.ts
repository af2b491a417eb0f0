import type { Mutant } from '../../mutants.js';

// `npm run simulate:mutants -- proxies`
export const proxyMutants: readonly Mutant[] = [
  {
    name: 'a task that stops before the proxy has asked again',
    file: 'manager/dispatcher/draining/drain-gate.js',
    find: 'waited_ms < wait.discovery_ms',
    replace: 'waited_ms < wait.discovery_ms / 2',
  },
  {
    name: 'the only task of a service, kept for a proxy that cannot find another',
    file: 'manager/dispatcher/draining/drain-gate.js',
    find: '&& hasTaskInRotation(this.store, task)',
    replace: '',
  },
  {
    name: 'a task that is kept without a proxy',
    file: 'model/service/proxy-discovery.js',
    find: 'routesTraefikToTasks(labels) ? ofTraefik() : 0',
    replace: 'traefikInterval_ms_default',
  },
  {
    name: 'a drain that takes all tasks out of rotation at once',
    file: 'manager/reconcile/restarts/release-tasks.js',
    find: 'if (staysForProxies(reconciler, slot))',
    replace: 'if (false)',
  },
];
