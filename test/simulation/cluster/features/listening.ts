import assert from 'node:assert/strict';
import type { Task } from '../../../../src/model/types.js';
import type { Mutant } from '../../mutants.js';
import { taskOf } from '../hosts/engine.js';
import type { Host } from '../hosts/host.js';
import type { SimulatedServer } from '../hosts/port-probe.js';
import { type GuidePromise, isServing } from './promises/promise.js';
import { failureActionOf, imageOf, qualityOf, stateOf, versionOf } from './versions.js';

export const listenSettings = { 'shoal.listen': 'required', 'shoal.listen.timeout': '12s' };

/** Versions take 0, 1 or 2 s to listen, by their number. A deaf one listens on loopback only. */
export const serverOfVersion: SimulatedServer = ({ config: { Image } }, age_ms) => {
  const start_ms = (Number(/:(\d+)\./.exec(Image)?.[1] ?? 0) % 3) * 1_000;
  const address = qualityOf(Image) === 'deaf' ? '127.0.0.1' : '0.0.0.0';
  return { listening: age_ms < start_ms ? [] : [80, 3000].map((port) => ({ address, port })) };
};

/** No node sends clients to a container that has yet to listen. */
export function checkEndpointsListen(hosts: readonly Host[]): void {
  for (const { engine } of hosts) {
    for (const container of engine.running()) {
      const [id, age_ms] = [taskOf(container), engine.age_ms(container.id)];
      if (serverOfVersion(container, age_ms).listening.length > 0) continue;
      const sender = hosts.find(({ process }) => process?.plane.routesTo(id) || process?.entrance.routesTo(id));
      assert.ok(!sender, `${sender?.name} routes to ${container.name}, which does not listen yet`);
    }
  }
}

export const isDeaf = ({ Spec }: Task) => qualityOf(imageOf(Spec)) === 'deaf';
const mustListen = (task: Task) =>
  isDeaf(task) && isServing(task) && task.Readiness?.IsRequired && task.Status?.Listening;

export const listeningPromises: readonly GuidePromise[] = [
  {
    says: 'readiness: an update to a version that does not listen where the old one did is not completed',
    onOwnWrite: ({ service, tasks }, before) =>
      stateOf(service) === 'completed' &&
      stateOf(before) === 'updating' &&
      failureActionOf(service) !== 'continue' &&
      tasks.some((task) => mustListen(task) && task.SpecVersion === service.SpecVersion) &&
      `${versionOf(service.Spec)} is completed`,
  },
];

export const listeningMutants: Mutant[] = [
  {
    name: 'a port that gets traffic before it listens',
    file: 'network/routes/published-routes.js',
    find: 'isPortWithheld(task, targetPort)',
    replace: 'false',
  },
  {
    name: 'an update that does not wait for its tasks to listen',
    seed: 4,
    file: 'manager/reconcile/updates/rolling-update.js',
    find: '!isTaskReady(attempt)',
    replace: "attempt.Status?.State !== 'running'",
  },
];
