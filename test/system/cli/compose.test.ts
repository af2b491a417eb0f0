// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variables of compose files look like those of templates
import assert from 'node:assert/strict';
import { type CliEnvironment, type CliResult, cli } from '../../helpers/cli.js';
import { type FakeDaemon, startFakeDaemon } from '../../helpers/fake-daemon.js';
import { deployed, stackRoutes } from '../../unit/cli/golden/stacks.js';

const containerNameNotes = `/s/c.yml:1: container_name is only a network alias, which docker exec and docker logs do not find; give shoal exec the name of the service
`;

// What the goldens do not show: where we say more than Docker's client, do more, or refuse.
describe('a compose file', () => {
  let daemon: FakeDaemon;
  before(async () => {
    daemon = await startFakeDaemon({ ...stackRoutes });
  });
  after(() => daemon.close());

  type Files = Record<string, string | Buffer>;
  const run = (command: string, files: Files, world: CliEnvironment = {}, ...more: string[]): Promise<CliResult> => {
    daemon.requests.length = 0;
    const composeFiles = Object.keys(files).filter((name) => name.endsWith('.yml'));
    const args = [...composeFiles.flatMap((name) => ['-c', name]), ...more];
    const known = Object.fromEntries(Object.entries(files).map(([name, content]) => [name, content as string]));
    return cli(
      daemon,
      ['stack', command, ...args, ...(command === 'deploy' ? ['--detach', '--resolve-image=never', 's'] : [])],
      {
        ...world,
        files: known,
      },
    );
  };
  const deploy = (service: string, world: CliEnvironment = {}, ...more: string[]) =>
    run('deploy', { '/s/c.yml': `services:\n  web:\n    image: web\n    ${service}\n` }, world, ...more);
  const sent = () => deployed(daemon, 'Services').at(-1);
  const names = () => deployed(daemon, 'Services').map(({ Name }) => Name);

  it('may be UTF-8 or UTF-16; other encodings are rejected with the line', async () => {
    const text = 'services:\r\n  web: {image: web, env_file: /s/a.env, hostname: "grün"}\r\n';
    const big = (words: string) => Buffer.from(`\ufeff${words}`, 'utf16le').swap16();
    for (const encode of [
      (words: string) => Buffer.from(`\ufeff${words}`),
      (words: string) => Buffer.from(`\ufeff${words}`, 'utf16le'),
      big,
    ]) {
      const { code, err } = await run('deploy', { '/s/c.yml': encode(text), '/s/a.env': encode('A=ü\r\nB=2\r\n') });
      assert.equal(code, 0, err);
      const { Hostname, Env } = sent().TaskTemplate.ContainerSpec;
      assert.deepEqual([Hostname, Env], ['grün', ['A=ü', 'B=2']]);
    }
    const windows = await run('deploy', { '/s/c.yml': Buffer.from(text, 'latin1') });
    assert.deepEqual([windows.code, daemon.requests.length], [1, 0]);
    assert.match(windows.err, /^\/s\/c\.yml:2: invalid UTF-8 text: save the file as UTF-8/);
    for (const name of ['/s/c.yml', '/s/a.env']) {
      const unmarked = await run('deploy', { '/s/c.yml': text, [name]: Buffer.from('A=1', 'utf16le') });
      assert.match(unmarked.err, new RegExp(`^${name}:1: .*UTF-16 with a byte order mark`));
    }
    const variables = await run('deploy', { '/s/c.yml': text, '/s/a.env': Buffer.from('A=1\nB=ü', 'latin1') });
    assert.match(variables.err, /^\/s\/a\.env:2: invalid UTF-8/);
  });

  it('may have line ends of any system', async () => {
    for (const end of ['\r\n', '\r']) {
      const files = { '/s/c.yml': ['services:', '  web:', '    image: a', '    env_file: a.env'].join(end) };
      assert.equal((await run('deploy', { ...files, '/s/a.env': ['A=1', 'B=2'].join(end) })).err, '');
      assert.deepEqual(sent().TaskTemplate.ContainerSpec.Env, ['A=1', 'B=2']);
    }
  });

  it('supports variables within default values', async () => {
    const env = { SET: 'set', EMPTY: '' };
    const cases = {
      '${NO:-${SET}}': 'set',
      '${NO:-${ALSO_NO:-deep}}-': 'deep-',
      '${NO:-$$x}': '$x',
      '${SET:+there}${NO:+there}${EMPTY:+x}${EMPTY+y}': 'therey',
      '${NO:-{"a": 1}}': '{"a": 1}',
      '${EMPTY-x}$$$SET': '$set',
    };
    for (const [written, meant] of Object.entries(cases)) {
      const { code, err } = await deploy(`labels: {a: '${written}'}`, { env });
      assert.deepEqual([code, err, sent().TaskTemplate.ContainerSpec.Labels.a], [0, err, meant]);
    }
    const required = await deploy("labels: {a: '${NO:?say ${SET}}'}", { env });
    assert.match(
      required.err,
      /services\.web\.labels\.a: required variable NO is missing a value: say set; set it in the environment or in \.env \(\/s\/c\.yml:4\)/,
    );
    assert.match(
      (await deploy('labels: {a: "$NO$NO"}')).err,
      /not set default to an empty string: NO \(\/s\/c\.yml\)\n/,
    );
  });

  it('may use anchors repeatedly, but not as an alias bomb', async () => {
    const services = Array.from({ length: 150 }, (_, at) => `  s${at}: {image: web, environment: *all}`);
    const { code, err } = await run('deploy', {
      '/s/c.yml': ['x-all: &all {A: b}', 'services:', ...services].join('\n'),
    });
    assert.deepEqual([code, err, names().length], [0, '', 150]);
  });

  for (const [what, content, says] of [
    [
      'a duplicate key',
      'services:\n  web:\n    image: a\n    image: b',
      /line 4: mapping key "image" is defined more than once/,
    ],
    [
      'a no-break space',
      'services:\n  web:\n    image:\u00a0a',
      /services\.web must be a mapping; line 3 has a no-break space.* \(\/s\/c\.yml:2\)/,
    ],
    ['a no-break space in the indentation', 'services:\n  web:\n  \u00a0 image: a', /; line 3 has a no-break space/],
    [
      'something else than the no-break space in a text',
      'services:\n  web:\n    image: a\n    labels: {price: "5\u00a0$$"}\n    command: "Prix :\u00a05"\n    ports: 5',
      /ports[^;]* \(\/s\/c\.yml:6\)$/m,
    ],
    [
      'thousands of levels',
      `services: ${'['.repeat(9_000)}${']'.repeat(9_000)}`,
      /nested too deeply: the maximum is 100/,
    ],
    ['more than anybody writes', `services: {}\n#${'x'.repeat(5_000_000)}`, /file is too large/],
    [
      'a key with a slip',
      'services:\n  web:\n    imgae: a',
      /imgae is not allowed; did you mean image\? \(\/s\/c\.yml:3\)/,
    ],
    [
      'limits that contradict each other',
      'services: {web: {image: a, mem_limit: 5m, deploy: {resources: {limits: {memory: 6m}}}}}',
      /service web: mem_limit and deploy\.resources\.limits\.memory differ; set one of them/,
    ],
    [
      'neither an image nor a build',
      'services:\n  web:\n    command: a',
      /service web: no image specified \(\/s\/c\.yml:2\)/,
    ],
    [
      'services that wait for each other',
      'services: {a: {image: a, depends_on: [b]}, b: {image: a, depends_on: [a]}}',
      /services wait for each other, so none of them could start: a → b → a \(\/s\/c\.yml:1\)/,
    ],
    [
      'an image without its tag',
      'services:\n  web:\n    image: "web:"',
      /for service web: invalid reference format: "web:": the tag after the colon is missing/,
    ],
    [
      'a constraint whose variable is not set',
      'services:\n  web:\n    image: a\n    deploy: {placement: {constraints: ["node.hostname == $NAME"]}}',
      /services\.web\.deploy\.placement\.constraints: .*; NAME is not set: set it in the environment or in \.env \(\/s\/c\.yml:4\)/,
    ],
    [
      'numbers whose variables are not set',
      'services: {web: {image: "a:$TAG", deploy: {replicas: "$A$B"}}}',
      /replicas must be a integer; A, B are not set: set them in the environment or in \.env \(\/s\/c\.yml:1\)/,
    ],
    [
      'a relative folder',
      'services:\n  web:\n    image: a\n    working_dir: x',
      /services\.web\.working_dir: must be an absolute path \(\/s\/c\.yml:4\)/,
    ],
    [
      'a constraint that is none',
      'services: {web: {image: a, deploy: {placement: {constraints: [x]}}}}',
      /services\.web\.deploy\.placement\.constraints: /,
    ],
    [
      'a subnet that is none',
      'services: {web: {image: a}}\nnetworks: {default: {ipam: {config: [{subnet: x}]}}}',
      /^networks\.default\.ipam\.config\.0\.subnet: .*\(\/s\/c\.yml:2\)/,
    ],
    [
      'a name that no service can have',
      'services: {"a b": {image: a}}',
      /services\.a b: name must be valid as a DNS name/,
    ],
    [
      'the network of an unknown container',
      'services: {web: {image: a, network_mode: "container:vpn"}}',
      /network_mode: container:vpn: no service with the container_name vpn is deployed from this file; .* \(\/s\/c\.yml:1\)/,
    ],
    [
      'ports of a service without a network of its own',
      'services:\n  vpn: {image: a}\n  web: {image: a, network_mode: "service:vpn",\n    ports: ["80:80"]}',
      /services\.web\.ports: belongs to vpn, whose network the service shares; set it there \(\/s\/c\.yml:4\)/,
    ],
    [
      'services that share the namespaces of each other',
      'services: {a: {image: a, pid: "service:b"}, b: {image: a, ipc: "service:a"}}',
      /wait for each other/,
    ],
    [
      'a file of variables that is not there',
      'services:\n  web:\n    image: a\n    env_file: b.env',
      /^open \/s\/b\.env: no such file or directory \(\/s\/c\.yml:4\)/m,
    ],
    [
      'a network of the node and others',
      'services:\n  web:\n    image: a\n    network_mode: host\n    networks: [default]',
      /service web: network_mode host and networks cannot be used together \(\/s\/c\.yml:4\)/,
    ],
    [
      'an undeclared volume',
      'services:\n  web:\n    image: a\n    volumes: [data:/data]',
      /service web: undefined volume "data" \(\/s\/c\.yml:4\)/,
    ],
    [
      'the volumes of two services',
      'services: {a: {image: a}, b: {image: a}, c: {image: a, volumes_from: [a, b]}}',
      /services\.c\.volumes_from: a task can have the volumes of one other service; mount .* \(\/s\/c\.yml:1\)/,
    ],
    [
      'an unknown SELinux option',
      'services: {a: {image: a, volumes: [{type: bind, source: /a, target: /b, bind: {selinux: x}}]}}',
      /selinux must be z \(shared\) or Z \(private\)/,
    ],
  ] as const) {
    it(`with ${what} is rejected before anything is created`, async () => {
      const { code, err } = await run('deploy', { '/s/c.yml': content });
      assert.equal(code, 1);
      assert.match(err, says);
      assert.ok(daemon.requests.every(({ method }) => method === 'GET'));
      assert.equal((await run('config', { '/s/c.yml': content })).err, err, 'config refuses what deploy refuses');
    });
  }

  it('supports fields of services that Docker’s client ignores', async () => {
    const { err } = await deploy(
      'tmpfs: ["/run:size=1m,mode=755", /x]\n    shm_size: 64m\n    platform: linux/arm64\n    security_opt: [no-new-privileges:true, "label=type:t"]\n    group_add: [5]\n    dns_opt: [ndots:1]',
    );
    assert.equal(err, '');
    const { ContainerSpec, Placement } = sent().TaskTemplate;
    assert.deepEqual(ContainerSpec.Mounts, [
      { Type: 'tmpfs', Target: '/run', TmpfsOptions: { SizeBytes: 1_048_576, Mode: 0o755 } },
      { Type: 'tmpfs', Target: '/x' },
      { Type: 'tmpfs', Target: '/dev/shm', TmpfsOptions: { SizeBytes: 67_108_864, Mode: 0o1777 } },
    ]);
    assert.deepEqual(ContainerSpec.Privileges, { NoNewPrivileges: true, SELinuxContext: { Type: 't' } });
    assert.deepEqual([ContainerSpec.Groups, ContainerSpec.DNSConfig.Options], [['5'], ['ndots:1']]);
    assert.deepEqual(Placement.Platforms, [{ OS: 'linux', Architecture: 'arm64' }]);
    await deploy('network_mode: host\n    ports: ["80:80"]');
    assert.deepEqual([sent().TaskTemplate.Networks, sent().EndpointSpec.Ports], [[{ Target: 'host' }], []]);
  });

  it('may share the namespaces of another service, by its key or its container’s name', async () => {
    const shared = '{image: a, network_mode: "container:tunnel", pid: "service:vpn", depends_on: [vpn]}';
    const content = `services: {client: ${shared}, vpn: {image: a, container_name: tunnel}}`;
    const { code, err } = await run('deploy', { '/s/c.yml': content });
    assert.deepEqual([code, err, names()], [0, containerNameNotes, ['s_vpn', 's_client']]);
    const { Labels, TaskTemplate } = sent();
    assert.deepEqual([Labels['shoal.network-mode'], Labels['shoal.pid']], ['service:s_vpn', 'service:s_vpn']);
    assert.deepEqual(TaskTemplate.Networks, []);
  });

  it('may leave out what is mounted below a folder', async () => {
    const mountWith = async (recursive: string) => {
      const volume = `{type: bind, source: /a, target: /b, read_only: true, bind: {recursive: ${recursive}}}`;
      const { err } = await deploy(`volumes: [${volume}]`);
      return err || sent().TaskTemplate.ContainerSpec.Mounts[0].BindOptions;
    };
    assert.deepEqual(await mountWith('disabled'), { NonRecursive: true, CreateMountpoint: true });
    assert.deepEqual(await mountWith('enabled'), { CreateMountpoint: true });
    assert.match(await mountWith('never'), /recursive must be one of enabled, disabled, writable, readonly/);
  });

  it('may mount the volumes of another service', async () => {
    const volumesFrom = async (entry: string) => {
      const content = `services: {web: {image: a, volumes_from: [${entry}]}, app: {image: a, container_name: php}}`;
      assert.equal((await run('deploy', { '/s/c.yml': content })).err, containerNameNotes);
      assert.deepEqual(names(), ['s_app', 's_web'], 'in the order of start');
      return sent().Labels['shoal.volumes-from'];
    };
    assert.equal(await volumesFrom('app'), 'service:s_app');
    assert.equal(await volumesFrom('app:ro'), 'service:s_app:ro');
    assert.equal(await volumesFrom('"container:php:ro"'), 'service:s_app:ro');
  });

  it('leaves templates to the programs that they are meant for', async () => {
    const own = 'A: "to/{{ .GatewayID }}/{{kind}}", B: "{{.Node.Hostname}}", C: \'{{"{{"}}.ID}}\', D: "{{"';
    await deploy(`environment: {${own}}`);
    assert.deepEqual(sent().TaskTemplate.ContainerSpec.Env, [
      'A=to/{{ .GatewayID }}/{{kind}}',
      'B={{.Node.Hostname}}',
      'C={{"{{"}}.ID}}',
      'D={{',
    ]);
    const wrong = await deploy('hostname: "{{.Node.Hostnam}}"');
    assert.match(wrong.err, /services\.web: .*can't evaluate field Hostnam.* \(\/s\/c\.yml:2\)/);
    assert.deepEqual(names(), []);
  });

  it('labels the folders of bind mounts for SELinux; those of volumes have a label', async () => {
    const volumes = '["/a:/a:ro,z", "data:/b:Z", {type: bind, source: /c, target: /c, bind: {selinux: Z}}]';
    const content = `services: {web: {image: a, volumes: ${volumes}}}\nvolumes: {data: {}}`;
    assert.equal((await run('deploy', { '/s/c.yml': content })).err, '');
    assert.equal(sent().Labels['shoal.volumes.selinux'], '/a:z,/c:Z');
  });

  it('says once, with its places, what a cluster does differently', async () => {
    const service = (name: string) => `  ${name}:\n    image: a\n    networks: {default: {interface_name: x}}\n`;
    const content = `services:\n${service('a')}${service('b')}networks: {default: {driver: bridge}}\n`;
    const { code, err } = await run('deploy', { '/s/c.yml': content });
    assert.deepEqual(
      [code, err.split('\n')],
      [
        0,
        [
          '/s/c.yml:4, 7: interface_name has no effect: the nodes name the interfaces of tasks',
          '/s/c.yml:8: the bridge becomes an overlay network, which reaches the services on all nodes',
          '',
        ],
      ],
    );
    assert.equal(deployed(daemon, 'Networks').at(-1).Driver, 'overlay');
  });

  it('deploys services with a profile only when it is enabled', async () => {
    const content =
      'services: {web: {image: a}, wipe: {image: a, profiles: [tools]}, trace: {image: a, profiles: [debug]}}';
    const files = { '/s/c.yml': content };
    const { err } = await run('deploy', files);
    assert.deepEqual(names(), ['s_web']);
    assert.match(err, /^Skipping services of profiles that are not enabled \(--profile\): wipe, trace\n$/);
    await run('deploy', files, {}, '--profile', 'tools');
    assert.deepEqual(names(), ['s_web', 's_wipe']);
    await run('deploy', files, { env: { COMPOSE_PROFILES: 'tools,debug' } });
    assert.deepEqual(names(), ['s_web', 's_wipe', 's_trace']);
    await run('deploy', files, { env: { COMPOSE_PROFILES: 'debug' } }, '--profile', 'tools');
    assert.deepEqual(names(), ['s_web', 's_wipe'], 'the flag replaces the variable');
  });

  it('overrides another file also with false and zero, but not with an empty image', async () => {
    const files = {
      '/s/a.yml':
        'services: {web: {image: a, environment: {STAGE: a}, tty: true, hostname: h, deploy: {replicas: 3}}}\nnetworks: {default: {attachable: true}}',
      '/s/b.yml':
        'services: {web: {image: "", env_file: b.env, tty: false, hostname: "", deploy: {replicas: 0}}}\nnetworks: {default: }',
      '/s/b.env': 'STAGE=b\n',
    };
    const { code, err } = await run('deploy', files);
    assert.equal(code, 0, err);
    const { Image, Env, TTY, Hostname } = sent().TaskTemplate.ContainerSpec;
    assert.deepEqual(
      [Image, Env, TTY, Hostname, sent().Mode.Replicated.Replicas],
      ['a:latest', ['STAGE=a'], false, '', 0],
    );
    assert.equal(deployed(daemon, 'Networks').at(-1).Attachable, true);
  });

  it('is printed with unreplaced variables with --skip-interpolation', async () => {
    const { code, out } = await run(
      'config',
      { '/s/c.yml': 'services: {web: {image: "a:${TAG}"}}' },
      {},
      '--skip-interpolation',
    );
    assert.deepEqual([code, out], [0, 'version: "3.13"\nservices:\n  web:\n    image: a:${TAG}\n']);
  });
});
