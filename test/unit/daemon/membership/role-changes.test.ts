import assert from 'node:assert/strict';
import { RoleChanges, type RoleChangesParts } from '../../../../src/daemon/membership/role-changes.js';
import { NodeStateFile } from '../../../../src/daemon/state/node-state-file.js';
import { type NodeState, StateDirectory } from '../../../../src/daemon/state/state-directory.js';
import { logLines } from '../../../helpers/log-lines.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

describe('the demotion of a manager', () => {
  const steps = ['save', 'clearRaft', 'resign', 'resetForWorker'];
  for (const failing of steps)
    it(`is finished by the next attempt when ${failing} has failed`, async () => {
      const failures = new Set([failing]);
      const done: string[] = [];
      const step = (name: string) => async () => {
        if (failures.delete(name)) throw new Error('ENOSPC');
        done.push(name);
      };
      const { log } = logLines();
      const directory = Object.assign(new StateDirectory(''), { save: step('save'), clearRaft: step('clearRaft') });
      const stateFile = new NodeStateFile(directory, { role: 'manager', raftID: 2 } as NodeState, log);
      const changes = new RoleChanges({
        dependencies: { clock: new ManualClock() },
        directory,
        stateFile,
        keyStore: { resetForWorker: step('resetForWorker') },
        certificate: { role: 'worker', adoptTrust() {}, save() {} },
        recovery: { recover: () => true },
        addresses: { haveChanged: () => false },
        managers: { haveFormerAddress: () => false },
        managerLifecycle: { stop() {}, resign: step('resign') },
        hasSession: () => true,
        checkRunning() {},
        log,
      } as unknown as RoleChangesParts);

      await assert.rejects(changes.reconcile(), /ENOSPC/);
      done.length = 0;
      await changes.reconcile();
      await changes.reconcile();
      assert.deepEqual([done, stateFile.state.previousRaftID], [steps, 2]);
    });
});
