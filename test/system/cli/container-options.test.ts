import assert from 'node:assert/strict';
import { ApiFixture } from '../../helpers/api-fixture.js';
import { cli } from '../../helpers/cli.js';
import type { FakeDaemon } from '../../helpers/fake-daemon.js';

describe('flags for container options', () => {
  let api: ApiFixture;
  beforeEach(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster();
  });
  afterEach(() => api.stop());

  const run = (...args: string[]) => cli({ host: `unix://${api.socket}` } as FakeDaemon, args);
  const devices = async () => (await api.call('GET', '/services/job')).body.Spec.Labels?.['shoal.devices'];

  it('add and remove single devices', async () => {
    const gpu = (at: number) => `nvidia.com/gpu=${at}`;
    await run('service', 'create', '-d', '--no-resolve-image', '--name=job', `--device=${gpu(0)}`, 'job');
    await run('service', 'update', '-d', `--device-add=${gpu(1)}`, '--device-add=/dev/kvm:r', 'job');
    assert.equal(await devices(), `${gpu(0)},${gpu(1)},/dev/kvm:r`);
    await run('service', 'update', '-d', `--device-rm=${gpu(0)}`, '--device-add=/dev/kvm:rw', 'job');
    assert.equal(await devices(), `${gpu(1)},/dev/kvm:rw`);
  });

  it('tell annotations apart whose names begin alike', async () => {
    const annotations = async () => (await api.call('GET', '/services/job')).body.Spec.Labels?.['shoal.annotations'];
    const given = ['--annotation=io.x=1', '--annotation=io.x:a=2', '--annotation=io.x.b=3'];
    await run('service', 'create', '-d', '--no-resolve-image', '--name=job', ...given, 'job');
    await run('service', 'update', '-d', '--annotation-add=io.x=4', '--annotation-rm=io.x.b', 'job');
    assert.equal(await annotations(), 'io.x:a=2,io.x=4');
  });
});
