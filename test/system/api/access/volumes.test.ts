import assert from 'node:assert/strict';
import { authorizeChange } from '../../../../src/api/access/change-rules.js';
import type { OperationInit } from '../../../../src/model/types.js';
import { mounting, stackLabels, VolumeCluster } from '../../../helpers/reported-volumes.js';

describe('the volumes that a token for the stack shop may mount', () => {
  let api: VolumeCluster;
  let token: { Authorization: string };
  beforeEach(async () => {
    api = await new VolumeCluster().start();
    token = await api.tokenOf('ci', 'operate', 'shop');
  });
  afterEach(() => api.stop());

  const reader = (Source: string, more = {}) => mounting('shop_reader', 'shop', { Source, ...more });
  /** The dry run must answer alike. */
  async function refused(spec: { Name: string }, reason: RegExp, query = ''): Promise<void> {
    for (const dryRun of [true, false]) {
      const { status, body, text } = await api.deploy(spec, token, `dryRun=${dryRun}&${query}`);
      assert.equal(status, 403, text);
      assert.match(body.message, reason);
    }
  }
  async function allowed(spec: { Name: string }, headers: object = token): Promise<void> {
    const { status, text } = await api.deploy(spec, headers);
    assert.ok(status < 300, text);
  }
  const notCreated =
    /^the volume .+ does not belong to the stack: a node has a volume of that name that the stack did not create/;

  it('are new ones with its prefix, and those that have its label, whatever their names', async () => {
    api.addVolume('node2', 'legacy', { Labels: stackLabels('shop') });
    api.addVolume('node2', 'shop_plain', {}, { Owner: { Stack: 'shop', ServiceName: 'shop_gone' } });
    for (const name of ['shop_data', 'shop_db_data', 'legacy', 'shop_plain']) await allowed(reader(name));
    await refused(reader('other'), /its name must begin with "shop_"/);
  });

  it('are not those that a service of a service outside the stack mounts, before any node has them', async () => {
    await allowed(mounting('shop_prod_db', 'shop_prod', { Source: 'shop_prod_data' }), {});
    await allowed(mounting('db', '', { Source: 'shop_db{{.Task.Slot}}' }), {});
    for (const name of ['shop_prod_data', 'shop_db7'])
      await refused(reader(name), /a service outside the stack mounts/);
  });

  it('are not those of a removed stack or a Compose project, nor those made by hand', async () => {
    const lent = { Owner: { Stack: 'shop', ServiceName: 'shop_backup' } };
    api.addVolume('node1', 'shop_prod_data', { Labels: stackLabels('shop') });
    api.addVolume('node3', 'shop_prod_data', { Labels: stackLabels('shop_prod') });
    api.addVolume('node1', 'shop_compose', { Labels: { 'com.docker.compose.project': 'shop' } }, lent);
    api.addVolume('node1', 'shop_hand');
    api.addVolume('node1', 'shop_root', { Options: { type: 'none', o: 'bind', device: '/srv' } }, lent);
    api.addVolume('node1', 'certificates', {}, lent);
    for (const name of ['shop_prod_data', 'shop_compose', 'shop_hand', 'shop_root', 'certificates'])
      await refused(reader(name), notCreated);
  });

  it('have no name that a stack with a longer name would give, once that has an object or a token', async () => {
    await api.call('POST', '/secrets/create', { Name: 'key', Labels: stackLabels('shop_prod'), Data: 'eA==' });
    await api.tokenOf('test', 'operate', 'shop_test');
    for (const name of ['shop_prod_data', 'shop_test_data'])
      await refused(reader(name), /has the prefix of another stack/);
    const side = {
      ...reader('shop_data'),
      Labels: { ...stackLabels('shop'), 'shoal.volumes-from': 'service:shop_prod_db' },
    };
    await refused(side, /^the service shop_prod_db does not belong to the stack/);
    await allowed(
      mounting('shop_prod_db', 'shop_prod', { Source: 'shop_prod_data' }),
      await api.tokenOf('all', 'operate', 'shop*'),
    );
  });

  it('are not shared with such a stack that comes later', async () => {
    await allowed({
      ...reader('shop_prod_data'),
      Labels: { ...stackLabels('shop'), 'shoal.volumes-from': 'service:shop_prod_web' },
    } as { Name: string });
    const db = (more: object) => mounting('shop_prod_db', 'shop_prod', { Source: 'shop_prod_data', ...more });
    for (const more of [{ VolumeOptions: { Labels: stackLabels('shop_prod') } }, {}]) {
      const { status, body } = await api.deploy(db(more));
      assert.equal(status, 400);
      assert.match(body.message, /^the volume shop_prod_data belongs to the stack shop, and shop_prod_db would share/);
    }
    await allowed(db({ VolumeOptions: {} }), {});
    const web = mounting('shop_prod_web', 'shop_prod', { Source: 'files' });
    const warning = /^shop_reader of the stack shop would share the volumes or namespaces of shop_prod_web/;
    assert.match((await api.deploy(web)).body.message, warning);
    await api.call('DELETE', '/shoal/tokens/ci');
    assert.match((await api.deploy(web)).body.Warnings[0], warning);
  });

  it('are judged by all names that a template can give', async () => {
    api.addVolume('node2', 'shop_data_3', { Labels: stackLabels('shop_data') });
    api.addVolume('node2', 'shop_node2', { Labels: stackLabels('bank') });
    const labelled = (part: string) => {
      const spec = reader('shop_{{.Service.Labels.part}}');
      return { ...spec, Labels: { ...spec.Labels, part } };
    };
    for (const source of ['shop_data_{{.Task.Slot}}', 'shop_{{ .Node.Hostname }}'])
      await refused(reader(source), notCreated);
    for (const source of ['shop_{{"data"}}_3', 'shop_x{{if eq .Task.Slot "2"}}y{{end}}'])
      await refused(reader(source), /only have plain placeholders/);
    await allowed(reader('{{.Service.Name}}-{{.Task.Slot}}'));
    await allowed(labelled('files'));
    await refused(labelled('data_3'), notCreated);
  });

  it('get no label of another stack', async () => {
    for (const [Source, stack] of [
      ['shop_data', 'bank'],
      ['', 'bank'],
      ['shop_data', ''],
    ] as const)
      await refused(reader(Source, { VolumeOptions: { Labels: stackLabels(stack) } }), /a volume's label/);
  });

  it('include what an admin has added, but no more of it, and not again once the admin has removed it', async () => {
    api.addVolume('node1', 'bank_data', { Labels: stackLabels('bank') });
    const lent = { ReadOnly: true, VolumeOptions: { Subpath: 'reports' } };
    await allowed(reader('bank_data', lent), {});
    await allowed(reader('bank_data', { ...lent, Target: '/other' }));
    await refused(reader('bank_data', { ...lent, ReadOnly: false }), notCreated);
    await refused(reader('bank_data', { ReadOnly: true }), notCreated);
    await refused(mounting('shop_second', 'shop', { Source: 'bank_data', ...lent }), notCreated);
    await allowed(reader('shop_data'));
    await refused(reader('bank_data'), notCreated);
    await allowed(reader('bank_data', lent));
    await allowed(reader('shop_data'), {});
    await refused(reader('shop_data'), notCreated, 'rollback=previous');
  });

  it('count in its dry runs if an admin has added them, and cannot be given up by it', async () => {
    api.addVolume('node2', 'bank_data', { Labels: stackLabels('bank') });
    const spec = reader('bank_data', { VolumeOptions: {} });
    await allowed(spec, {});
    const { body } = await api.deploy(spec, token, 'dryRun=true');
    assert.deepEqual([body.Tasks[0].Action, body.Tasks[0].ToNode, body.Warnings], ['start', 'node2', []]);
    const { ID: ServiceID, Spec } = api.backend.view.byName('Service', 'shop_reader')!;
    const waiting = {
      ServiceID,
      ServiceName: 'shop_reader',
      Slot: 1,
      Spec: Spec!.TaskTemplate,
      DesiredState: 'running' as const,
    };
    api.backend.commit({
      Operations: [{ Action: 'create', Task: { ID: 'waiting', ...waiting, Status: { State: 'pending' } } }],
    });
    await refused(spec, /the volume bank_data belongs to none of them/, 'startEmpty=true');
  });

  it('are the only ones that it may give up', () => {
    const caller = { kind: 'token', name: 'ci', role: 'operate', stack: 'shop', expires: '', tokenID: '' } as const;
    const changesOf = (stack: string): OperationInit[] => {
      const ID = api.addVolume('node2', `${stack}_data`, { Labels: stackLabels(stack) });
      return [
        { Action: 'update', Volume: { ID, IsGivenUp: true, Owner: { Stack: 'shop' } } },
        { Action: 'remove', Kind: 'Volume', ID },
      ];
    };
    authorizeChange(caller, api.backend.view, changesOf('shop'));
    for (const operation of changesOf('shop_prod'))
      assert.throws(
        () => authorizeChange(caller, api.backend.view, [operation]),
        /shop_prod_data belongs to none of them/,
      );
    assert.throws(() => authorizeChange(caller, api.backend.view, [{ Action: 'create', Volume: {} }]), /role admin/);
  });
});
