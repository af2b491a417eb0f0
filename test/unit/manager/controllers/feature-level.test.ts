import assert from 'node:assert/strict';
import { featureLevelController } from '../../../../src/manager/controllers/feature-level.js';
import { buildLabels, featureLevelOf, newestLevel, previousLevel } from '../../../../src/model/feature-level.js';
import { seededRandom } from '../../../../src/model/random.js';
import type { NodeRole, TransactionInit } from '../../../../src/model/types.js';
import { LocalProposer } from '../../../helpers/local-proposer.js';

describe("the cluster's feature level", () => {
  let local: LocalProposer;
  beforeEach(() => {
    local = new LocalProposer();
    local.commit({ Operations: [{ Action: 'create', Cluster: { ID: 'c', FeatureLevel: previousLevel } }] });
  });

  const report = (ID: string, Labels: Record<string, string>, Role: NodeRole = 'manager') => {
    if (local.store.get('Node', ID) === undefined)
      local.commit({ Operations: [{ Action: 'create', Node: { ID, Spec: { Role } } }] });
    const Node = { ID, Description: { Hostname: ID, Engine: { EngineVersion: '28.0', Labels } } };
    local.commit({ Operations: [{ Action: 'observe', Node }] });
  };
  const plan = () => featureLevelController(newestLevel).plan(local.store, 0, seededRandom(1));

  it('rises once every manager supports the next one, whatever workers have', () => {
    report('a', buildLabels());
    report('b', { ...buildLabels(previousLevel), 'shoal.version': '0.5.0' });
    report('w', {}, 'worker');
    const waiting = plan();
    assert.deepEqual(waiting.transactions, []);
    assert.match(
      waiting.notes![0]!.message,
      /wait until all managers run shoal \d+\.\d+\.\d+ or newer: b \(0\.5\.0\)$/,
    );
    assert.equal(featureLevelOf(local.store.cluster()), previousLevel);

    report('b', buildLabels());
    const { transactions, featureLevel } = plan();
    assert.equal(featureLevel, newestLevel, 'carried out only while all managers are connected with such a build');
    local.commit(transactions[0] as TransactionInit);
    assert.equal(featureLevelOf(local.store.cluster()), newestLevel);
    assert.deepEqual(plan().transactions, []);
  });

  it('never falls', () => {
    local.commit({ Operations: [{ Action: 'update', Cluster: { ID: 'c', FeatureLevel: newestLevel } }] });
    report('a', {});
    assert.deepEqual(plan().transactions, []);
    local.commit({ Operations: [{ Action: 'update', Cluster: { ID: 'c', FeatureLevel: 2 } }] });
    assert.equal(featureLevelOf(local.store.cluster()), newestLevel);
  });
});
