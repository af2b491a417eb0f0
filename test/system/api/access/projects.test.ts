import assert from 'node:assert/strict';
import type { Caller } from '../../../../src/api/access/caller.js';
import { authorizeChange } from '../../../../src/api/access/change-rules.js';
import { ApiFixture, smallSpec } from '../../../helpers/api-fixture.js';
import { stackLabels } from '../../../helpers/reported-volumes.js';

describe("a stack's access token and the paths of its project", () => {
  const own = '/srv/shoal/shop/project';
  const digest = 'a'.repeat(64);
  let api: ApiFixture;
  let headers: Record<string, string>;
  beforeEach(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster();
    const { body } = await api.call('POST', '/shoal/tokens/create', { Name: 'ci', Role: 'operate', Stack: 'shop' });
    headers = { Authorization: `Bearer ${body.Token}` };
  });
  afterEach(() => api.stop());

  const post = async (path: string, body: object) => (await api.call('POST', path, body, headers)).status;
  const spec = (name: string, mount: object, labels = {}) =>
    smallSpec(name, {
      Labels: { ...stackLabels('shop'), ...labels },
      TaskTemplate: {
        ContainerSpec: { Image: 'web', Mounts: [{ Type: 'bind', Source: '/laptop/x', Target: '/x', ...mount }] },
      },
    });
  const deploy = (place: object, { mount = {}, labels = {}, plan = {} } = {}) =>
    post('/shoal/stacks/shop/deploy', {
      Services: [{ Spec: spec('shop_web', mount, labels) }],
      Project: {
        Mounts: [{ Service: 'shop_web', Target: '/x', Path: './x', ...place }],
        Version: api.backend.view.get('StackProject', 'shop')?.Version?.Index,
        ...plan,
      },
    });

  it('can mount its data, and its uploads read-only', async () => {
    assert.equal(await deploy({ Source: `${own}/x` }, { labels: { 'shoal.volume.directories': '/laptop/x' } }), 200);
    assert.equal(await deploy({ Upload: `file:${digest}` }, { mount: { ReadOnly: true } }), 200);
    assert.equal(await deploy({ Upload: `file:${digest}` }), 403);
  });

  it('gets no other path, by a plan or by a label', async () => {
    await deploy({ Source: `${own}/x` });
    for (const Source of [
      '/etc/y',
      '/srv/shoal/bank/project/y',
      `${own}/../../bank/y`,
      '/srv/shoal/shop',
      `${own}/x/y`,
    ]) {
      assert.equal(await deploy({ Path: './y', Source }), 403, Source);
      assert.equal(
        await deploy({ Path: './y', Source, Service: 'unused' }, { mount: { Source: `${own}/x` } }),
        403,
        Source,
      );
      assert.equal(
        await post('/services/create', spec('shop_b', { Source }, { 'shoal.project.paths': '{"/x":"./y"}' })),
        403,
        Source,
      );
    }
    for (const Path of ['./../../bank', './{{.Service.Name}}'])
      assert.equal(await deploy({ Path, Source: `${own}${Path.slice(1)}` }), 400);
    assert.equal(await deploy({ Source: `${own}/x` }, { plan: { Directory: '/etc' } }), 403);
  });

  it('cannot mount a path inside or around one that its tasks have had', async () => {
    await deploy({ Source: `${own}/x` });
    await api.call('DELETE', '/services/shop_web');
    assert.equal(await deploy({ Path: './x/link', Source: `${own}/x/link` }), 403);
    assert.equal(await deploy({ Path: '.', Source: own }), 403);
  });

  it('can neither plan nor upload for another stack', async () => {
    for (const part of ['project', 'files']) assert.equal(await post(`/shoal/stacks/bank/${part}`, {}), 403);
  });

  it("can scale, but neither change nor enter, services while they have an admin's nested mounts", async () => {
    const Mounts = [
      { Service: 'shop_web', Target: '/x', Path: '.', Source: own },
      { Service: 'shop_db', Target: '/x', Path: './x', Source: `${own}/x` },
    ];
    const request = { Services: Mounts.map(({ Service }) => ({ Spec: spec(Service, {}) })), Project: { Mounts } };
    assert.equal((await api.call('POST', '/shoal/stacks/shop/deploy', request)).status, 200);
    assert.equal(await post('/shoal/stacks/shop/deploy', request), 200);
    const update = async (name: string, Image: string) => {
      const { Spec, Version } = (await api.call('GET', `/services/${name}`)).body;
      Spec.TaskTemplate.ContainerSpec.Image = Image;
      return post(`/services/${name}/update?version=${Version.Index}`, {
        ...Spec,
        Mode: { Replicated: { Replicas: 0 } },
      });
    };
    for (const { Service } of Mounts)
      assert.deepEqual([await update(Service, 'web'), await update(Service, 'new')], [200, 403]);

    const { view } = api.backend;
    const { ID: ServiceID, Spec } = view.byName('Service', 'shop_db')!;
    const Task = {
      ID: 'task',
      ServiceID,
      ServiceLabels: Spec!.Labels,
      Spec: Spec!.TaskTemplate,
      NodeID: api.backend.local().nodeID,
      DesiredState: 'running',
      Status: { State: 'running', ContainerStatus: { ContainerID: 'container' } },
    } as const;
    await api.backend.manager()!.propose({ Operations: [{ Action: 'create', ID: Task.ID, Task }] });
    assert.match(
      (await api.call('GET', '/shoal/tasks/task/stat?path=/x', undefined, headers)).body.message,
      /are nested/,
    );
    const caller = { role: 'operate', stack: '' } as Caller;
    assert.throws(
      () => authorizeChange(caller, view, [{ Action: 'create', Task: { ...Task, OneOff: {} } }]),
      /are nested/,
    );
    await api.call('DELETE', '/services/shop_web');
    assert.equal(await update('shop_db', 'new'), 200);
  });

  it("keeps its data and uploads when Docker's or an older client deploys another checkout, but not when another path is meant", async () => {
    const stored = () => api.backend.view.byName('Service', 'shop_web')!;
    const update = (Source: string) =>
      api.call(
        'POST',
        `/services/shop_web/update?version=${stored().Version!.Index}`,
        spec('shop_web', { Source, ReadOnly: true }),
        headers,
      );
    for (const place of [{ Source: `${own}/x` }, { Upload: `file:${digest}` }]) {
      await deploy(place, { mount: { ReadOnly: true } });
      const { Spec } = stored();
      assert.match((await update('/other/checkout/x')).body.Warnings.join(), /keeps \.\/x /);
      assert.deepEqual(stored().Spec, Spec);
      const Services = [{ Spec: spec('shop_web', { ReadOnly: true }) }];
      assert.equal(await post('/shoal/stacks/shop/deploy', { Services }), 200);
      assert.deepEqual(stored().Spec, Spec);
      assert.equal((await update('/mnt/y')).status, 403);
      assert.equal(await deploy({ Path: '' }, { mount: { Source: '/mnt/x', ReadOnly: true } }), 403);
    }
  });

  it('can mount paths that lie side by side, also with SELinux labels, and is told what to do about nested ones', async () => {
    const deployPaths = (paths: string[]) => {
      const Mounts = paths.map((Target) => ({ Service: 'shop_web', Target, Path: `.${Target}`, Source: own + Target }));
      const Spec = smallSpec('shop_web', {
        Labels: { ...stackLabels('shop'), 'shoal.volumes.selinux': paths.map((path) => `${path}:z`).join() },
        TaskTemplate: {
          ContainerSpec: {
            Image: `web:${paths.length}`,
            Mounts: paths.map((Target) => ({ Type: 'bind', Source: Target, Target })),
          },
        },
      });
      const Project = { Mounts, Version: api.backend.view.get('StackProject', 'shop')?.Version?.Index };
      return api.call('POST', '/shoal/stacks/shop/deploy', { Services: [{ Spec }], Project }, headers);
    };
    for (const paths of [
      ['/data/db', '/data/redis'],
      ['/data/db', '/data/db2', '/data.conf', '/nginx.conf'],
    ]) {
      const { status, text } = await deployPaths(paths);
      assert.equal(status, 200, text);
    }
    assert.match((await deployPaths(['/data'])).body.message, /\.\/data and \.\/data\/db.* are nested.*side by side/s);
  });

  it('cannot relabel a path that an admin has mounted', async () => {
    await deploy({ Source: `${own}/x` });
    const { ID } = (await api.call('POST', '/services/create', spec('shop_b', { Source: '/etc' }))).body;
    const path = `/services/${ID}/update?version=${api.backend.view.get('Service', ID)!.Version!.Index}`;
    assert.equal(await post(path, spec('shop_b', { Source: '/etc' }, { 'shoal.volumes.selinux': '/x:z' })), 403);
  });
});
