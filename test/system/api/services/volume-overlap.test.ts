import assert from 'node:assert/strict';
import { ApiFixture, smallSpec } from '../../../helpers/api-fixture.js';

const data = { Type: 'volume', Source: 'data', Target: '/data' };
const nfs = { type: 'nfs', device: ':/data' };
const startFirst = { Order: 'start-first' };

describe('start-first with a volume, through the API', () => {
  let api: ApiFixture;
  beforeEach(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster();
  });
  afterEach(() => api.stop());

  const specOf = (name: string, mount: object, more: object = {}) => ({
    ...smallSpec(name),
    TaskTemplate: { ContainerSpec: { Image: 'db', Mounts: [{ ...data, ...mount }] } },
    UpdateConfig: startFirst,
    ...more,
  });
  const warningsOf = async (spec: object): Promise<string[] | null> => {
    const { status, body } = await api.call('POST', '/services/create', spec);
    assert.equal(status, 201, body.message);
    return body.Warnings;
  };

  it('is answered with why it does not apply, and with the way out', async () => {
    assert.deepEqual(await warningsOf(specOf('db', {})), [
      'updates of db use stop-first instead of start-first: two tasks must not use the writable local volume data concurrently; ' +
        'if your application supports concurrent access, set the label shoal.volume.overlap=allow',
    ]);
    const version = (await api.call('GET', '/services/db')).body.Version.Index;
    const spec = specOf('db', {}, { UpdateConfig: {}, RollbackConfig: startFirst });
    const { body } = await api.call('POST', `/services/db/update?version=${version}`, spec);
    assert.match(body.Warnings.join(), /^rollbacks of db use stop-first/);
  });

  it('does not apply to a single replica on shared storage', async () => {
    const warnings = await warningsOf(
      specOf('db', { VolumeOptions: { DriverConfig: { Name: 'local', Options: nfs } } }),
    );
    assert.match(`${warnings}`, /use stop-first instead of start-first: two tasks must not use the shared volume data/);
  });

  it('gets no warning where it applies', async () => {
    const specs = [
      specOf('allowed', {}, { Labels: { 'shoal.volume.overlap': 'allow' } }),
      specOf('reading', { ReadOnly: true }),
      specOf('anonymous', { Source: '' }),
      specOf('own', { Source: 'data-{{.Task.ID}}' }),
      specOf(
        'shared',
        { VolumeOptions: { DriverConfig: { Name: 'local', Options: nfs } } },
        { Mode: { Replicated: { Replicas: 2 } } },
      ),
      specOf('stopping', {}, { UpdateConfig: { Order: 'stop-first' } }),
    ];
    for (const spec of specs) assert.equal(await warningsOf(spec), null, spec.Name);
  });

  it('goes by the volume that the nodes have', async () => {
    const Description = { Name: 'data', Driver: 'local', Options: nfs };
    api.backend.commit({ Operations: [{ Action: 'create', Volume: { ID: 'v', NodeID: 'n', Description } }] });
    assert.equal(await warningsOf(specOf('web', {}, { Mode: { Replicated: { Replicas: 2 } } })), null);
  });

  it('is refused with an unknown value of the label', async () => {
    const spec = specOf('db', {}, { Labels: { 'shoal.volume.overlap': 'yes' } });
    const { status, body } = await api.call('POST', '/services/create', spec);
    assert.equal(status, 400);
    assert.match(body.message, /shoal\.volume\.overlap"\]: "yes" is not known; expected one of never, allow/);
  });
});
