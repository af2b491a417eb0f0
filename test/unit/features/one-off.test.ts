import assert from 'node:assert/strict';
import { verboseNetworkJSON } from '../../../src/api/networks/network-json.js';
import { leftOutOfDrain } from '../../../src/features/data-guard/node-losses.js';
import { planOneOffTask } from '../../../src/features/one-off/plan-task.js';
import { AssignmentLedger } from '../../../src/manager/dispatcher/publishing/assignments.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { toJSON } from '../../../src/model/encoding/message-json.js';
import { withStoredDefaults } from '../../../src/model/service/spec-defaults.js';
import { Store } from '../../../src/store/store.js';
import { encodeTransaction } from '../../../src/store/transaction-codec.js';

describe('the registry credentials of a one-off task', () => {
  const Spec = withStoredDefaults(
    complete('ServiceSpec', { Name: 'web', TaskTemplate: { ContainerSpec: { Image: 'registry.example.com/web:1' } } }),
  );
  const request = {
    reference: 'web',
    command: [],
    entrypoint: [],
    env: [],
    user: '',
    workdir: '',
    node: '',
    hasInput: false,
    size: undefined,
    volumes: undefined,
  };

  it('are never those of a service whose ID happens to begin with a short name', () => {
    const store = new Store();
    const services = [
      { ID: 'db7k2m9x', Spec },
      { ID: 's2', Spec: { ...Spec, Name: 'shop_db' } },
    ];
    store.apply(1, encodeTransaction({ Operations: services.map((Service) => ({ Action: 'create', Service })) }));
    const mistyped = { ...request, reference: 'db', image: '', registryAuth: '' };
    assert.throws(() => planOneOffTask(store, mistyped, 't1'), /service db not found. Did you mean shop_db\?/);
  });

  for (const [title, image, registryAuth, expected] of [
    ["are the service's", '', '', 'stored'],
    ["are the service's for another image of its registry", 'registry.example.com/web:2', '', 'stored'],
    ['never go to another registry', 'other.example.com/web:2', '', ''],
    ["are the client's if it sends some", 'other.example.com/web:2', 'given', 'given'],
  ] as const) {
    it(title, () => {
      const store = new Store();
      const apply = (object: object) =>
        store.apply(store.index + 1, encodeTransaction({ Operations: [{ Action: 'create', ...object }] }));
      apply({ Service: { ID: 's1', Spec, RegistryAuth: 'stored' } });
      const { task } = planOneOffTask(store, { ...request, image, registryAuth }, 't1');
      apply({ Task: { ...task, NodeID: 'n1' } });
      assert.equal(new AssignmentLedger('n1', () => false).full(store).Tasks![0]!.RegistryAuth, expected);
      assert.doesNotMatch(JSON.stringify(toJSON('Task', task)), /stored|given/);
    });
  }
});

describe('a running one-off task', () => {
  for (const [title, OneOff, names, warnings] of [
    ['is no backend of its service, and a drain does not warn of its data', { ServiceID: 's1' }, [''], 0],
    ['differs in that from a replica', undefined, ['web'], 1],
  ] as const) {
    it(title, () => {
      const store = new Store();
      const Network = complete('Network', { ID: 'back', Spec: { Name: 'back' } });
      const Task = complete('Task', {
        ID: 't1',
        ServiceName: 'web',
        NodeID: 'n1',
        DesiredState: 'running',
        Status: { State: 'running' },
        Spec: { ContainerSpec: { Mounts: [{ Type: 'bind', Source: '/srv/app', Target: '/app' }] } },
        NetworksAttachments: [{ Network: { ID: 'back' }, Addresses: ['10.0.1.2/24'] }],
        ...(OneOff && { OneOff }),
      });
      store.apply(1, encodeTransaction({ Operations: [{ Action: 'create', Network }] }));
      store.apply(2, encodeTransaction({ Operations: [{ Action: 'create', Task }] }));
      assert.deepEqual(Object.keys(verboseNetworkJSON(Network, store).Services), names);
      assert.equal(leftOutOfDrain(store, 'n1').length, warnings);
    });
  }
});
