import assert from 'node:assert/strict';
import { cli } from '../../../helpers/cli.js';
import { mounting, stackLabels, VolumeCluster } from '../../../helpers/reported-volumes.js';

const share = (device: string) => ({ type: 'cifs', o: 'username=web,password=hunter2', device });
const Labels = stackLabels('shop');
const withOptions = (Options: object | undefined, constraints: string[] = [], Source = 'shop_data') =>
  mounting('shop_db', 'shop', { Source, VolumeOptions: { Labels, DriverConfig: Options && { Options } } }, constraints);

describe('a service that is compared with the volumes of the nodes', () => {
  let api: VolumeCluster;
  beforeEach(async () => {
    api = await new VolumeCluster().start();
    await api.addEmptyEngine();
  });
  afterEach(() => api.stop());

  /** Deploys it, after a dry run that must say the same. Returns the refusal, or the warnings. */
  async function said(spec: { Name: string }, query = ''): Promise<{ refusal?: string; warnings?: string }> {
    const dry = await api.deploy(spec, {}, `dryRun=true&${query}`);
    const { status, body } = await api.deploy(spec, {}, query);
    if (status >= 300) {
      assert.deepEqual([status, dry.status, dry.body], [400, 400, body]);
      return { refusal: body.message };
    }
    for (const warning of body.Warnings ?? []) assert.ok(dry.body.Warnings.includes(warning), warning);
    return body.Warnings ? { warnings: body.Warnings.join('\n') } : {};
  }
  const warns = async (spec: { Name: string }, text: RegExp, query = '') => {
    const { warnings = '', refusal } = await said(spec, query);
    assert.match(warnings, text, refusal);
  };

  describe('whose options differ', () => {
    it('is refused, with volume, node, both settings and the remedies, and no secret', async () => {
      for (const node of ['node1', 'node3']) api.addVolume(node, 'shop_data', { Labels, Options: share('//old') });
      const refusal =
        'the volume shop_data on node1, node3 has the driver local with device=//old o=username=web,password=******** type=cifs, but shop_db asks for the driver local with device=//new o=username=web,password=******** type=cifs. An existing volume keeps its options: give the volume another name, or first remove the services that use it and then the volume (shoal volume rm shop_data)';
      assert.deepEqual(await said(withOptions(share('//new'))), { refusal });
      assert.deepEqual(await said(withOptions(share('//old'))), {});
      assert.deepEqual(await said(withOptions(share('//new'))), { refusal });
      assert.match((await said(withOptions(undefined))).refusal!, /asks for the driver local without options/);
      const plugin = { Source: 'shop_data', VolumeOptions: { DriverConfig: { Name: 'rexray' } } };
      assert.match((await said(mounting('other', '', plugin))).refusal!, /asks for the driver rexray/);
      assert.deepEqual(await said(withOptions(share('//new'), [], 'shop_data2')), {});
    });

    it('is not refused for a node that it cannot run on, and warned once it can', async () => {
      api.addVolume('node1', 'shop_data', { Labels });
      api.addVolume('node2', 'shop_data', { Labels }, { IsMissing: true });
      assert.deepEqual(await said(withOptions(share('//new'), ['node.hostname!=node1'])), {});
      for (const _ of [1, 2])
        await warns(withOptions(share('//new')), /^the volume shop_data on node1 has the driver local without/);
    });

    it('is refused for a node that is down only if the data is there', async () => {
      api.observeNode('node2', { Status: { State: 'down' } });
      api.addVolume('node2', 'shop_data', { Labels });
      api.addVolume('node2', 'shop_files', { Labels, Options: share('//old') });
      assert.match((await said(withOptions(share('//new')))).refusal!, /on node2/);
      await warns(withOptions(share('//new'), [], 'shop_files'), /on node2/);
    });

    it('is only warned by a rollback and in a takeover', async () => {
      for (const device of ['//old', '//new']) await api.deploy(withOptions(share(device)));
      api.addVolume('node1', 'shop_data', { Labels, Options: share('//new') });
      await warns(withOptions(share('//new')), /asks for .*\/\/old/, 'rollback=previous');
      const taken = withOptions(share('//third'));
      await warns({ ...taken, Labels: { ...taken.Labels, 'shoal.takeover': '{}' } } as typeof taken, /\/\/third/);
    });

    it('is judged by what its templates give each replica', async () => {
      for (const slot of [1, 2]) api.addVolume('node2', `shop_${slot}`, { Labels, Options: share(`//node2/${slot}`) });
      const templated = (device: string) => withOptions(share(device), [], 'shop_{{.Task.Slot}}');
      assert.deepEqual(await said(templated('//{{.Node.Hostname}}/{{.Task.Slot}}')), {});
      assert.match((await said(templated('//node2/1'))).refusal!, /^the volume shop_2 on node2 has [^;]*$/);
    });

    it('is refused where a label changes what a template gives, or only a secret differs', async () => {
      api.addVolume('node1', 'shop_data', { Labels, Options: share('//old') });
      const spec = withOptions(share('//{{.Service.Labels.share}}'));
      const labelled = (share: string) => ({ ...spec, Labels: { ...spec.Labels, share } });
      assert.deepEqual(await said(labelled('old')), {});
      assert.match((await said(labelled('new'))).refusal!, /asks for .*\/\/new/);
      const rotated = withOptions({ ...share('//old'), o: 'username=web,password=other' });
      assert.match((await said(rotated)).refusal!, /asks for another secret in these options/);
    });

    it('is warned if it drops the options that its volume was made with', async () => {
      const VolumeOptions = { DriverConfig: { Options: share('//old') } };
      await api.deploy(mounting('db', '', { Source: 'data', VolumeOptions }));
      api.addVolume('node1', 'data', { Options: share('//old') });
      await warns(mounting('db', '', { Source: 'data' }), /\/\/old.* asks for the driver local without options/);
    });

    it('is warned where its task ran on a node that has reported nothing', async () => {
      await api.deploy(withOptions(share('//old')));
      api.addTask('shop_db', 'node2');
      await warns(
        withOptions(share('//new')),
        /^the volume shop_data has not been reported by node2: .* keeps its earlier options/,
      );
    });

    it('tells a token nothing of the volume of another stack', async () => {
      api.addVolume('node1', 'shop_data', { Labels: stackLabels('bank'), Options: share('//bank') });
      const { status, text } = await api.deploy(withOptions(undefined), await api.tokenOf('ci', 'operate', 'shop'));
      assert.deepEqual([status, text.includes('bank')], [403, false]);
    });
  });

  describe('with an external volume', () => {
    const external = (constraints: string[] = [], over = {}) =>
      mounting('shop_db', 'shop', { Source: 'files', VolumeOptions: {} }, constraints, over);

    it('is warned while no node that it may run on has it', async () => {
      await warns(
        external(),
        /^the external volume files does not exist on node1, node2, node3: no task of shop_db starts/,
      );
      api.addVolume('node2', 'files');
      assert.deepEqual(await said(external()), {});
      await warns(external(['node.hostname==node1']), /on node1 \(the constraints exclude node2, where it does\)/);
    });

    it('is warned of each node without it if it is global, or ignores where volumes are', async () => {
      api.addVolume('node2', 'files');
      await warns(
        external([], { Name: 'shop_agent', Mode: { Global: {} } }),
        /does not exist on node1, node3: no task/,
      );
      const ignoring = { Labels: { ...external().Labels, 'shoal.volume.placement': 'ignore' } };
      await warns(external([], ignoring), /on node1, node3: tasks of shop_db get an empty one there/);
    });

    it('is warned through an old version of the API, too', async () => {
      const { body } = await api.call('POST', '/v1.41/services/create', external());
      assert.match(body.Warnings[0], /^the external volume files/);
    });
  });

  describe('that is new', () => {
    it('is warned that it starts empty if its constraints exclude the node with the volume', async () => {
      api.addVolume('node2', 'shop_data', { Labels });
      const spec = withOptions(undefined, ['node.hostname==node1']);
      await warns(
        spec,
        /^the volume shop_data exists on node2, which the constraints of shop_db exclude: its tasks start with an empty/,
      );
      assert.deepEqual(await said(spec), {});
    });

    it('is warned if a volume that it adds is on another node than its data', async () => {
      const spec = withOptions(undefined);
      await api.deploy(spec);
      api.addTask('shop_db', 'node1');
      api.addVolume('node2', 'logs');
      spec.TaskTemplate.ContainerSpec.Mounts.push({ Type: 'volume', Target: '/logs', ...{ Source: 'logs' } });
      await warns(spec, /^the volume logs exists on node2, but shop_db has its other data on node1: .* an empty one$/);
    });

    it('is warned if its volume was removed, and another node has one of the name', async () => {
      const VolumeLocation = { ID: 'shop_data/shop_db.1', Volume: 'shop_data', ServiceName: 'shop_db', Slot: 1 };
      api.backend.commit({ Operations: [{ Action: 'create', VolumeLocation }] });
      api.addVolume('node2', 'shop_data', { Labels });
      await warns(withOptions(undefined), /that shop_db had was removed or given up: it gets the one on node2/);
    });

    it('is warned if several nodes have an unused volume, unless it is known which has its data', async () => {
      for (const node of ['node1', 'node2']) api.addVolume(node, 'shop_data', { Labels });
      api.addVolume('node3', 'shop_data', { Labels }, { IsGivenUp: true });
      await warns(withOptions(undefined), /^node1, node2 each have an unused volume shop_data/);
      api.addTask('shop_db', 'node2');
      await api.call('DELETE', '/services/shop_db');
      await warns(withOptions(undefined, ['node.hostname==node3']), /its tasks wait for that data/);
      await api.call('DELETE', '/services/shop_db');
      assert.deepEqual(await said(withOptions(undefined)), {});
    });
  });

  describe('of a stack', () => {
    const shoal = (args: string[], input = '') => cli({ host: `unix://${api.socket}` }, args, { input });
    const deploy = (file: string, ...flags: string[]) =>
      shoal(['stack', 'deploy', '-d', '--resolve-image', 'never', '-c', '-', ...flags, 'shop'], file);
    const file = (volume: string) =>
      `services: {a: {image: lab/bb}, db: {image: lab/bb, volumes: ["data:/data"]}}\nvolumes: {data: ${volume}}`;
    const optionsOf = () =>
      api.backend.view.byName('Service', 'shop_db')!.Spec!.TaskTemplate!.ContainerSpec!.Mounts[0]!.VolumeOptions;

    it('stops the deployment before it changes anything', async () => {
      api.addVolume('node1', 'shop_data', { Labels });
      const { index } = api.backend.view;
      const { code, err } = await deploy(file('{driver_opts: {type: tmpfs, device: tmpfs}}'));
      assert.deepEqual([code, api.backend.view.index], [1, index]);
      assert.match(err, /the volume shop_data on node1 has the driver local without options/);
    });

    it('is warned at each deployment of a file that has differed before', async () => {
      const changed = file('{driver_opts: {type: tmpfs, device: tmpfs}}');
      await deploy(changed);
      api.addVolume('node1', 'shop_data', { Labels });
      for (const flags of [[], ['--dry-run']]) {
        const { code, err } = await deploy(changed, ...flags);
        assert.deepEqual([code, /the volume shop_data on node1/.test(err)], [0, true], err);
      }
    });

    it('stays external through the store and an export', async () => {
      assert.match((await deploy(file('{external: true}'))).err, /the external volume data does not exist/);
      const { body } = await api.call('GET', '/services/shop_db');
      assert.deepEqual(body.Spec.TaskTemplate.ContainerSpec.Mounts[0].VolumeOptions, {});
      const exported = await deploy((await shoal(['stack', 'export', 'shop'])).out, '--dry-run');
      assert.deepEqual([exported.out, /the external volume data/.test(exported.err)], ['No changes.\n', true]);
    });

    it('becomes external without a restart where an earlier release has deployed it', async () => {
      api.addVolume('node2', 'data');
      await deploy(file('{external: true}'));
      const { Spec } = (await api.call('GET', '/services/shop_db')).body;
      delete Spec.TaskTemplate.ContainerSpec.Mounts[0].VolumeOptions;
      await api.deploy(Spec);
      assert.equal(optionsOf(), null);
      api.addTask('shop_db', 'node2');
      const previews = JSON.parse((await deploy(file('{external: true}'), '--dry-run=json')).out);
      const { Tasks } = previews.find(({ name }: { name: string }) => name === 'shop_db').preview;
      assert.deepEqual(
        Tasks.map(({ Action }: { Action: string }) => Action),
        ['keep'],
      );
      await deploy(file('{external: true}'));
      assert.notEqual(optionsOf(), null);
    });
  });
});
