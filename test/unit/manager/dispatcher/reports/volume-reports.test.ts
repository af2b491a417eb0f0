import assert from 'node:assert/strict';
import { VolumeReports } from '../../../../../src/manager/dispatcher/reports/volume-reports.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import { ShoalError } from '../../../../../src/model/errors.js';
import { seededRandom } from '../../../../../src/model/random.js';
import type { Proposer } from '../../../../../src/store/view.js';
import { LocalProposer } from '../../../../helpers/local-proposer.js';
import { ManualClock } from '../../../../helpers/manual-clock.js';
import { silentLog } from '../../../../helpers/worker/worker-node.js';

describe("a manager that gets a report of a node's volumes", () => {
  let local: LocalProposer;
  let clock: ManualClock;
  let reports: VolumeReports;
  let hasLeader: boolean;
  beforeEach(() => {
    [local, clock, hasLeader] = [new LocalProposer(), new ManualClock(), true];
    const Cluster = { ID: 'cluster' };
    local.commit({
      Operations: [
        { Action: 'create', Cluster },
        { Action: 'create', Node: { ID: 'node' } },
      ],
    });
    const proposer: Proposer = {
      propose: (transaction) =>
        hasLeader ? local.propose(transaction) : Promise.reject(new ShoalError('no-leader', '')),
    };
    reports = new VolumeReports({ store: local.store, proposer, clock, random: seededRandom(1), log: silentLog });
    local.store.watch((commit) => reports.recordCommit(commit));
  });
  const report = (count: number) => {
    const Volumes = Array.from({ length: count }, (_, at) => complete('VolumeDescription', { Name: `v${at}` }));
    reports.add('node', { Volumes, Removed: [], IsIncomplete: false });
  };
  const stored = async () => {
    for (let turn = 0; turn < 10; turn++) await clock.advance(100);
    return local.store.count('Volume');
  };

  it('stores it  however long it is', async () => {
    report(1_200);
    assert.equal(await stored(), 1_200);
  });

  it('stores it when there is a leader again', async () => {
    hasLeader = false;
    report(2);
    assert.equal(await stored(), 0);
    hasLeader = true;
    assert.equal(await stored(), 2);
  });

  it("undoes what the manager of the node's former session writes late, for as long as it has the session", async () => {
    report(1);
    await stored();
    const Volume = { ID: 'late', NodeID: 'node', Description: { Name: 'removed' } };
    local.commit({ Operations: [{ Action: 'create', Volume }] });
    assert.equal(await stored(), 1);
    reports.forget('node');
    local.commit({ Operations: [{ Action: 'create', Volume }] });
    assert.equal(await stored(), 2);
  });
});
