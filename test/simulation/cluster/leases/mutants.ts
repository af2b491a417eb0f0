import type { Mutant } from '../../mutants.js';

const [grants, controller, lease, terms] = ['grants', 'controller', 'task-lease', 'terms'].map(
  (name) => `features/leases/${name}.js`,
) as [string, string, string, string];
const unitTest = 'unit/features/leases/leases.test.js';
const ofNode = 'unit/features/leases/task-lease.test.js';

// `npm run simulate:mutants -- leases`
export const leaseMutants: readonly Mutant[] = [
  {
    name: 'a grant of a lease that another task holds',
    file: grants,
    find: '{ HolderTaskID:',
    replace: '{ Milliseconds, HolderTaskID:',
  },
  { name: 'a wait for a part of the lease', file: terms, find: 'lease_ms * 1.05', replace: 'lease_ms * 0.3' },
  { name: 'a wait without a margin', file: terms, find: 'lease_ms * 1.05 + 3_000', replace: 'lease_ms', unitTest },
  {
    name: 'a wait by the time of day',
    seed: 4,
    file: controller,
    find: 'const at_ms = this.monotonic_ms();',
    replace: 'const at_ms = now;',
  },
  {
    name: 'a new leader that counts from the revocation',
    file: controller,
    find: 'this.#seen_ms.get(key) ?? at_ms',
    replace: 'this.#seen_ms.get(key) ?? (this.#seen_ms.size ? at_ms : at_ms - 1e4)',
    unitTest,
  },
  {
    name: 'an extension that is not recorded',
    file: grants,
    find: 'Math.max(lease.Milliseconds, granted_ms)',
    replace: 'lease.Milliseconds',
    unitTest,
  },
  {
    name: 'a restart without an extension',
    file: 'worker/node-worker.js',
    find: 'feature.prepareRestart?.()',
    replace: 'undefined',
  },
  {
    name: 'a lease that only the daemon ends',
    file: lease,
    find: 'containerID: this.#container.id, deadline_ms }',
    replace: 'containerID: this.#container.id, deadline_ms: deadline_ms + 1e6 }',
  },
  {
    name: 'a container that can start without its permit',
    file: 'worker/tasks/task-container.js',
    find: 'ofFeatures.length > 0',
    replace: 'false',
  },
  { name: 'a lease that is not given back', file: grants, find: "=== 'release' && isCurrent", replace: "=== ''" },
  { name: 'a grant of a revoked lease', file: grants, find: '|| lease.IsRevoked ', replace: '', unitTest },
  {
    name: 'a grant without a majority',
    file: grants,
    find: 'await this.context.proposer.read()',
    replace: 'this.context.proposer.view',
    unitTest,
  },
  { name: 'a late release that counts', file: grants, find: "'release' && isCurrent", replace: "'release'", unitTest },
  { name: 'a late renewal that ends an extension', file: grants, find: '!(isCurrent && ', replace: '!(', unitTest },
  {
    name: 'a start beside a former slot',
    file: grants,
    find: 'held ?? leaseOfFormerSlot(view, task)',
    replace: 'held',
    unitTest,
  },
  {
    name: 'a node that counts from the answer',
    file: lease,
    find: 'askedAt_ms + Milliseconds',
    replace: 'this.watchdog.now_ms() + Milliseconds',
    unitTest: ofNode,
  },
  {
    name: 'an extension that is forgotten before the watchdog is told',
    file: lease,
    find: 'this.#guardUntil(deadline_ms); //',
    replace: 'this.version = Version; this.#guardUntil(deadline_ms); //',
    unitTest: ofNode,
  },
  {
    name: 'a renewal that waits for a write',
    file: grants,
    find: "if (Action === 'renew')",
    replace: 'if (false)',
    unitTest,
  },
  { name: 'a stop that may hang for ever', file: lease, find: 'if (this.#isOverdue)', replace: 'if (false)' },
  {
    name: 'a kill within the grace period',
    file: terms,
    find: 'stopMargin_ms = 15_000',
    replace: 'stopMargin_ms = -1',
  },
  {
    name: 'a release for a container that the kill misses',
    file: lease,
    find: ' && this.#isReached !== false',
    replace: '',
    unitTest: ofNode,
  },
  {
    name: 'a start without a watchdog',
    file: 'features/leases/node.js',
    find: ' && (await lease.prepare())',
    replace: '',
    unitTest: ofNode,
  },
  {
    name: 'a container from before a reboot that is not made again',
    seed: 4,
    file: 'worker/tasks/outside-changes.js',
    find: ' || this.isInherited',
    replace: '',
  },
];
