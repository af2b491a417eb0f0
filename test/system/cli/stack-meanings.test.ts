import assert from 'node:assert/strict';
import { complete } from '../../../src/model/encoding/codec.js';
import { isEncrypted } from '../../../src/model/network/encrypted-networks.js';
import { requiredEngineMajor } from '../../../src/model/service/engine-requirements.js';
import { imageReferences } from '../../../src/model/service/image-pin.js';
import { validateNetworkSpec } from '../../../src/model/validate/network.js';
import { DnsRecords } from '../../../src/network/dns/dns-records.js';
import { NetworkTable } from '../../../src/network/routes/network-table.js';
import { containerConfig } from '../../../src/worker/container/container-config.js';
import { withMountedImages } from '../../../src/worker/tasks/mounted-images.js';
import type { TaskContext } from '../../../src/worker/tasks/task-context.js';
import { ApiFixture } from '../../helpers/api-fixture.js';
import { cli } from '../../helpers/cli.js';

// The expected values are those of the containers that Docker Compose 5.5 creates of the same keys.
describe('what becomes of a compose file', () => {
  let api: ApiFixture;
  beforeEach(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster();
    await api.addEmptyEngine();
  });
  afterEach(() => api.stop());

  const deployFile = (text: string, ...flags: string[]) =>
    cli(
      { host: `unix://${api.socket}` },
      ['stack', 'deploy', '-d', '--resolve-image=never', '-c', '/c.yml', ...flags, 's'],
      {
        files: { '/c.yml': text },
      },
    );
  const deploy = (keys: string, rest = '') => deployFile(`services:\n  web: {image: web, ${keys}}\n${rest}`);
  const specOf = (name = 's_web') => api.backend.view.byName('Service', name)!.Spec!;
  const names = () => [...api.backend.view.list('Service')].map(({ Spec }) => Spec!.Name).sort();
  const task = () => complete('Task', { ID: 't', Spec: { ...specOf().TaskTemplate!, Networks: [] } });
  const request = () =>
    containerConfig(
      task(),
      { description: undefined, address: '192.0.2.1' } as Parameters<typeof containerConfig>[1],
      { Mounts: [], Binds: [] },
      [],
    );

  it('has no entry point where that is empty, and the image’s where it is unset', async () => {
    for (const [keys, Entrypoint, Cmd] of [
      ['entrypoint: [], command: [a]', [''], ['a']],
      ['entrypoint: "", command: a', [''], ['a']],
      ['entrypoint: []', [], undefined], // keeps the image's command
      ['entrypoint: null, command: []', undefined, undefined],
      ['entrypoint: a, command: ""', ['a'], undefined],
    ] as const) {
      const { err } = await deploy(keys);
      assert.deepEqual([request().Entrypoint, request().Cmd], [Entrypoint, Cmd], keys);
      assert.equal(/c.yml:2: an empty entrypoint/.test(err), Entrypoint !== undefined && !Entrypoint[0], keys);
    }
  });

  it('has a tmpfs with all its options', async () => {
    await deploy('tmpfs: ["/a/:exec,uid=5,size=10%", "/b:size=1m,noexec", "/c:ro,mode=700,suid"]');
    const { Tmpfs, Mounts = [] } = request().HostConfig;
    assert.deepEqual(Tmpfs, { '/a': 'exec,uid=5,size=10%', '/c': 'ro,mode=700,suid' });
    assert.deepEqual(
      Mounts.map(({ Target, TmpfsOptions }) => [Target, TmpfsOptions?.SizeBytes]),
      [['/b', 2 ** 20]],
    );
    assert.match(
      (await deploy('tmpfs: "/a:exce"')).err,
      /services.web.tmpfs: "exce" is not a tmpfs option.*\(\/c.yml:2\)/,
    );
    const both = await deploy('volumes: [/a], deploy: {labels: {shoal.tmpfs: "/a:exec,uid=1"}}');
    assert.match(both.err, /there is another mount at \/a/);
  });

  it('mounts an image, which the node gets with a login only from the registry of that login', async () => {
    const mount = (source: string, target: string) =>
      `{type: image, source: "${source}", target: ${target}, image: {subpath: bin}}`;
    await deploy(
      `volumes: [${mount('tools', '/a')}, ${mount('other.example/tools:1', '/b')}, ${mount('present', '/c')}]`,
    );
    assert.equal(requiredEngineMajor(specOf().TaskTemplate!), 28);
    assert.ok(imageReferences(specOf().TaskTemplate).includes('tools:latest'), 'its node may get it from another');
    const pulled: string[] = [];
    const context = {
      engine: { imageTaggedAt: async (image: string) => (image === 'present:latest' ? 1 : undefined) },
      images: {
        findCopy: async () => undefined,
        prepare: async ({ name }: { name: string }) => name,
        obtain: async (image: string, auth: string) => `copy${pulled.push(`${image} ${auth}`)}`,
      },
    } as unknown as TaskContext;
    const [login, { signal }] = [{ ...task(), RegistryAuth: 'login' }, new AbortController()];
    const mounts = await withMountedImages(login, request().HostConfig.Mounts!, context, signal, () => {});
    assert.deepEqual(pulled, ['tools:latest login', 'other.example/tools:1 ']);
    assert.deepEqual(
      mounts.map(({ Type, Source, ImageOptions }) => `${Type} ${Source} ${ImageOptions?.Subpath}`),
      ['image copy1 bin', 'image copy2 bin', 'image present:latest bin'],
    );
  });

  it('keeps on its networks every name that Compose allows', async () => {
    const keys = ['a.b', 'a-b', '_a_', 'a.', 'x'.repeat(70), `${'x'.repeat(70)}y`];
    const text = `services:\n${keys.map((key, at) => `  ${key}: {image: a, depends_on: [${keys.slice(0, at)}]}\n`).join('')}`;
    for (const flags of [[], ['--prune']]) assert.equal((await deployFile(text, ...flags)).code, 0);
    assert.deepEqual(
      names()
        .map((name) => specOf(name).TaskTemplate!.Networks[0]!.Aliases[0])
        .sort(),
      [...keys].sort(),
    );
    assert.equal(specOf('s_a-b').Labels['shoal.depends-on'], 's_a--b:started');
    const { err } = await deployFile('services:\n  a.b: {image: a}\n  a--b: {image: a}');
    assert.match(err, /a.b and a--b would both be named s_a--b; rename one of them \(\/c.yml:3\)/);
  });

  it('runs the steps of pre_start as jobs, in order and before the service', async () => {
    const steps = 'pre_start: [{command: migrate, environment: {B: step}}, {image: tools, user: 7}]';
    const keys =
      'entrypoint: serve, user: app, ports: [80], environment: {A: a, B: b}, volumes: ["data:/data"], scale: 2';
    const { code, err } = await deploy(`${steps}, ${keys}, depends_on: [db]`, '  db: {image: db}\nvolumes: {data: }');
    assert.deepEqual([code, err], [0, '']);
    const [first, second] = [specOf('s_web-pre-start-1'), specOf('s_web-pre-start-2')];
    assert.deepEqual(
      [first, second].map(({ TaskTemplate }) => {
        const { Image, Command, Args, User, Env, Mounts } = TaskTemplate!.ContainerSpec!;
        return [Image, Command, Args, User, Env, Mounts[0]?.Source];
      }),
      [
        ['web:latest', ['serve'], ['migrate'], 'app', ['A=a', 'B=step'], 's_data'],
        ['tools:latest', ['serve'], [], '7', ['A=a', 'B=b'], 's_data'],
      ],
    );
    assert.deepEqual([first.Mode?.ReplicatedJob?.TotalCompletions, first.EndpointSpec?.Ports], [1, []]);
    assert.deepEqual(
      [first, second, specOf()].map(({ Labels }) => Labels['shoal.depends-on']),
      ['s_db:started', 's_db:started,s_web-pre-start-1:completed', 's_db:started,s_web-pre-start-2:completed'],
    );
  });

  it('prunes a step that was removed, and not those of a profile that is not enabled', async () => {
    const text = (steps: string) =>
      `services: {web: {image: web, profiles: [p], pre_start: [${steps}]}, db: {image: db}}`;
    await deployFile(text('{command: a}, {command: b}'), '--profile=p');
    await deployFile(text('{command: a}'), '--prune');
    assert.deepEqual(names(), ['s_db', 's_web', 's_web-pre-start-1']);
  });

  it('names what has no effect', async () => {
    const { err } = await deploy('network_mode: host, ports: ["80:80"], platform: linux/arm/v7');
    assert.match(err, /c.yml:2: ports have no effect.*\n.*c.yml:2: the variant of a platform has no effect/);
  });

  it('refuses steps that cannot be jobs, with line and remedy', async () => {
    assert.match((await deploy('pre_start: [{per_replica: true}]')).err, /per_replica: .*remove it.*c.yml:2/);
    assert.match((await deploy('pre_start: [{}], volumes: [/a]')).err, /anonymous volume \/a; name it.*c.yml:2/);
    assert.match((await deploy('pre_start: [{}], volumes: ["no:/a"]')).err, /service web: undefined volume.*c.yml:2/);
    assert.deepEqual(names(), []);
  });

  it('finds an external link by its alias, which no other service has', async () => {
    const { err } = await deploy('external_links: ["s_db:Database"]', '  db: {image: db}');
    assert.match(err, /c.yml:2: external_links finds only what is on a network of the service/);
    const { view } = api.backend;
    const [network] = view.list('Network');
    const addresses = { s_web: '10.0.0.2', s_db: '10.0.0.3' };
    const services = [...new NetworkTable(view).services].map(([id, one]) => {
      const VirtualIP = addresses[one.ServiceName as keyof typeof addresses];
      return [id, { ...one, VirtualIP }] as const;
    });
    const records = new DnsRecords({
      peers: new Map(),
      networks: new Map([[network!.ID, network!]]),
      services: new Map(services),
    });
    const askedBy = (address: string) => records.resolve({ networkID: network!.ID, address }, 'database.')?.addresses;
    assert.deepEqual([askedBy(addresses.s_web), askedBy(addresses.s_db)], [[addresses.s_db], undefined]);
    assert.match((await deploy('external_links: ["a:b:c"]')).err, /"a:b:c" is not a link/);
  });

  it('encrypts a network for the words that YAML has for true, and not for the others', async () => {
    for (const encrypted of ['yes', 'On']) {
      const Spec = complete('NetworkSpec', {
        Name: 'n',
        DriverConfiguration: { Name: 'overlay', Options: { encrypted } },
      });
      validateNetworkSpec(Spec, 'Spec');
      assert.ok(isEncrypted({ Spec }));
    }
    const { err } = await deploy('tty: false', 'networks: {default: {driver_opts: {encrypted: "no"}}}');
    assert.match(err, /c.yml:3: encrypted: no leaves the network unencrypted/);
    assert.deepEqual([...api.backend.view.list('Network')].map(isEncrypted), [false]);
  });

  it('gets a warning for a mode in decimal, and for a size without a unit', async () => {
    const withMode = async (mode: string) =>
      (await deploy(`configs: [{source: c, mode: ${mode}}]`, 'configs: {c: {content: c}}')).err;
    assert.match(
      await withMode('440'),
      /^\/c.yml:2: mode 440 is a decimal number, and means the permissions 0670; write 0440/,
    );
    for (const mode of ['400', '500', '644', '755']) assert.match(await withMode(mode), /is a decimal number/);
    for (const mode of ['0440', '0o440', '"440"', '288', '420', '511']) assert.equal(await withMode(mode), '', mode);
    assert.match((await deploy('volumes: [{type: tmpfs, target: /a, tmpfs: {mode: 1777}}]')).err, /write 01777/);
    for (const keys of ['shm_size: 256', 'tmpfs: "/a:size=256"', 'mem_reservation: 256'])
      assert.match((await deploy(keys)).err, /c.yml:2: a size without a unit is in bytes; write 256m|at least/, keys);
  });
});
