import assert from 'node:assert/strict';
import { complete } from '../../../../src/model/encoding/codec.js';
import { DesiredRoutes } from '../../../../src/network/routes/desired-routes.js';

describe("a node's routes in a new session", () => {
  const service = (ID: string, Address: string) => ({ ID, Endpoints: [{ TaskID: 'task', Address }] });
  const all = (...NetworkServices: ReturnType<typeof service>[]) => complete('Routes', { Full: true, NetworkServices });

  it('keep the objects that have not changed, and nothing else of the old ones', () => {
    const desired = new DesiredRoutes();
    desired.applyMessage(all(service('same', '10.0.0.1'), service('moved', '10.0.0.2'), service('gone', '10.0.0.3')));
    const before = desired.topology().services;
    desired.applyMessage(all(service('same', '10.0.0.1'), service('moved', '10.0.0.4')));
    const after = desired.topology().services;
    assert.deepEqual([...after.keys()], ['same', 'moved']);
    assert.equal(after.get('same'), before.get('same'));
    assert.equal(after.get('moved')?.Endpoints[0]?.Address, '10.0.0.4');
  });
});
