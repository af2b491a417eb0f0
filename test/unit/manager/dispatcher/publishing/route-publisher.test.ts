import assert from 'node:assert/strict';
import { RoutePublisher } from '../../../../../src/manager/dispatcher/publishing/route-publisher.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import { buildLabels, newestLevel, previousLevel } from '../../../../../src/model/feature-level.js';
import type { OperationInit, ServiceInit } from '../../../../../src/model/types.js';
import { ipv4Ruleset } from '../../../../../src/network/kernel/nft-rules.js';
import { DesiredRoutes } from '../../../../../src/network/routes/desired-routes.js';
import { Store } from '../../../../../src/store/store.js';
import { encodeTransaction } from '../../../../../src/store/transaction-codec.js';
import { newClusterFields } from '../../../../helpers/new-cluster.js';

const node = (at: number): OperationInit => ({
  Action: 'create',
  Node: { ID: `n${at}`, Spec: { Role: 'worker' }, Status: { Addr: `10.0.0.${at}`, State: 'ready' } },
});
const Ports = [{ Protocol: 'tcp', TargetPort: 80, PublishedPort: 8080, PublishMode: 'ingress' }];
const web: ServiceInit = { ID: 'web', Spec: { Name: 'web', EndpointSpec: { Ports } }, Endpoint: { Ports } };

describe('addresses of other nodes', () => {
  let store: Store;
  let news: RoutePublisher;
  const commit = (...Operations: OperationInit[]) => {
    const verdict = store.apply(store.index + 1, encodeTransaction({ Operations, Time: '2026-01-01T00:00:00Z' }));
    assert.ok(verdict.ok);
  };
  const peers = () => news.takeChanges()?.Peers?.map(({ ID }) => ID);

  beforeEach(() => {
    store = new Store();
    commit({ Action: 'create', Cluster: { ID: 'cluster', ...newClusterFields() } });
    news = new RoutePublisher(store);
    store.watch((one) => news.recordCommit(one));
  });

  it('are not sent while tasks have no traffic between nodes', () => {
    for (let at = 1; at <= 200; at++) {
      commit(node(at));
      assert.equal(news.takeChanges(), undefined);
    }
    assert.deepEqual(news.all().Peers, []);
  });

  it('are sent without such traffic while a node reports the previous level, and so may wait for them', () => {
    const report = (level: number) =>
      commit({ Action: 'observe', Node: { ID: 'n1', Description: { Engine: { Labels: buildLabels(level) } } } });
    commit(node(1));
    report(previousLevel);
    assert.deepEqual(peers(), ['n1']);
    report(newestLevel);
    assert.deepEqual(news.all().Peers, []);
  });

  it('include the IPv4 addresses of a node that advertises IPv6, until it is removed', () => {
    const desired = new DesiredRoutes();
    const isAdmitted = (message = news.takeChanges()) => {
      desired.applyMessage(complete('Routes', message!));
      return ipv4Ruleset(desired.topology(), 'n1', [], undefined).sets.get('nodes')!.elements.has('10.0.0.6');
    };
    const Description = { HostNetwork: { Addresses: ['10.0.0.6'] } };
    commit(node(1), {
      Action: 'create',
      Node: { ID: 'n6', Spec: { Role: 'worker' }, Status: { Addr: 'fd00::6' }, Description },
    });
    commit({ Action: 'create', Service: web });
    assert.ok(isAdmitted());
    assert.ok(isAdmitted({ ...news.all(), Full: true }));
    commit(node(2));
    assert.ok(isAdmitted());
    commit({ Action: 'remove', Kind: 'Node', ID: 'n6' });
    assert.ok(!isAdmitted());
  });

  it('are sent once a port is published or a network created', () => {
    commit(node(1), node(2));
    commit({ Action: 'create', Service: web });
    assert.deepEqual(peers(), ['n1', 'n2']);
    assert.deepEqual(
      news.all().Peers?.map(({ ID }) => ID),
      ['n1', 'n2'],
    );
    commit(node(3));
    assert.deepEqual(peers(), ['n3']);
    commit({ Action: 'remove', Kind: 'Service', ID: 'web' });
    news.takeChanges();
    commit(node(4));
    assert.equal(peers(), undefined);
    commit({ Action: 'remove', Kind: 'Node', ID: 'n1' });
    assert.deepEqual(news.takeChanges()?.RemovedPeerIDs, ['n1'], 'they knew it');
    commit({ Action: 'create', Network: { ID: 'net', Spec: { Name: 'net' } } });
    assert.deepEqual(peers(), ['n2', 'n3', 'n4']);
  });

  it('are sent by a manager that starts when ports are published already', () => {
    commit(node(1), { Action: 'create', Service: web });
    const late = new RoutePublisher(store);
    assert.deepEqual(
      late.all().Peers?.map(({ ID }) => ID),
      ['n1'],
    );
  });
});
