import assert from 'node:assert/strict';
import { planMigration } from '../../../src/migrations/plan-migration.js';
import { forgetTaskPortMatch, previousNodesMatchTaskPort } from '../../../src/migrations/task-port-match.js';
import { buildLabels, newestLevel, previousLevel } from '../../../src/model/feature-level.js';
import { LocalProposer } from '../../helpers/local-proposer.js';

describe('what the rules in DOCKER-USER match on nodes of the previous release', () => {
  function migrations(Version: string, levelOfWorker: number) {
    const proposer = new LocalProposer();
    const Cluster = { ID: 'cluster', Spec: {}, FeatureLevel: previousLevel, Defaults: { Version } };
    const Node = { ID: 'worker', Description: { Engine: { Labels: buildLabels(levelOfWorker) } } };
    proposer.commit({
      Operations: [
        { Action: 'create', Cluster },
        { Action: 'create', Node },
      ],
    });
    const first = planMigration(proposer.store, '2030-01-01T00:00:00Z', previousLevel);
    return { first, last: planMigration(first.view, first.time, newestLevel) };
  }

  it("stays the task's port at both levels, and is noted once", () => {
    const { first, last } = migrations('0.3', previousLevel);
    assert.ok(previousNodesMatchTaskPort(first.view.cluster()) && previousNodesMatchTaskPort(last.view.cluster()));
    assert.match(first.notes.join(), /firewall-match/);
    assert.deepEqual([last.notes, planMigration(first.view, first.time, previousLevel).operations], [[], []]);
  });

  it("stays the task's port for a node that reports no level, as those before 0.5.0 may", () => {
    assert.ok(previousNodesMatchTaskPort(migrations('0.3', 0).last.view.cluster()));
  });

  it('is forgotten when the last such node is upgraded', () => {
    const { last } = migrations('0.3', previousLevel);
    assert.deepEqual(forgetTaskPortMatch(last.view, last.time), []);
    last.apply([{ Action: 'observe', Node: { ID: 'worker', Description: { Engine: { Labels: buildLabels() } } } }]);
    last.apply(forgetTaskPortMatch(last.view, last.time)[0]!.Operations!);
    assert.equal(last.view.cluster()!.Defaults, undefined);
  });

  it('leaves no trace if it was the published port, or no such node is left', () => {
    for (const { last } of [migrations('0.4', previousLevel), migrations('0.3', newestLevel)])
      assert.equal(last.view.cluster()!.Defaults, undefined);
  });
});
