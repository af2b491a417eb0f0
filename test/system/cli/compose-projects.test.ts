// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variables of compose files look like those of templates
import assert from 'node:assert/strict';
import { parseDotenv } from '../../../src/compose/dotenv.js';
import { type CliEnvironment, cli } from '../../helpers/cli.js';
import { type FakeDaemon, startFakeDaemon } from '../../helpers/fake-daemon.js';
import { deployed, stackRoutes } from '../../unit/cli/golden/stacks.js';

// How files make one project, and what becomes of keys that Docker's client does not know.
describe('a compose project', () => {
  let daemon: FakeDaemon;
  before(async () => {
    daemon = await startFakeDaemon({ ...stackRoutes });
  });
  after(() => daemon.close());

  const deploy = async (files: Record<string, string>, options: string[] = [], world: CliEnvironment = {}) => {
    daemon.requests.length = 0;
    const args = ['stack', 'deploy', '-d', '--resolve-image=never', '-c', '/s/c.yml', ...options, 's'];
    const { code, err } = await cli(daemon, args, { ...world, files });
    const bodies = deployed(daemon, 'Services');
    return { code, err, bodies, services: Object.fromEntries(bodies.map((body) => [body.Name.slice(2), body])) };
  };
  const containerOf = (spec: { TaskTemplate: { ContainerSpec: unknown } }) =>
    // biome-ignore lint/suspicious/noExplicitAny: bodies are looked into
    spec.TaskTemplate.ContainerSpec as any;

  it('takes variables from .env beside the file, or from other files; those of the shell win', async () => {
    const files = {
      '/s/c.yml': 'services: {web: {image: "web:$TAG", environment: [OWN, "NAME=$COMPOSE_PROJECT_NAME"]}}',
      '/s/.env': 'TAG=1\nOWN=file\n',
      '/s/a.env': 'TAG=2\nOWN=a\n',
      '/s/b.env': 'OWN="${OWN}b"\n',
    };
    const seen = async (options: string[], env: Record<string, string>) => {
      const { services, err } = await deploy(files, options, { env });
      const { Image, Env } = containerOf(services.web);
      return [Image, Env, err];
    };
    assert.deepEqual(await seen([], {}), ['web:1', ['NAME=s', 'OWN=file'], '']);
    assert.deepEqual(await seen([], { TAG: '9' }), ['web:9', ['NAME=s', 'OWN=file'], '']);
    const others = ['--env-file', '/s/a.env', '--env-file', '/s/b.env'];
    assert.deepEqual(await seen(others, {}), ['web:2', ['NAME=s', 'OWN=ab'], '']);
  });

  it('is in the files that COMPOSE_FILE names, unless a flag does', async () => {
    const files = { '/s/c.yml': 'services: {web: {image: a}}', '/s/d.yml': 'services: {web: {user: b}}' };
    const imageAndUser = async (args: string[], separator?: string) => {
      daemon.requests.length = 0;
      const env = {
        COMPOSE_FILE: ['/s/c.yml', '/s/d.yml'].join(separator ?? ':'),
        ...(separator && { COMPOSE_PATH_SEPARATOR: separator }),
      };
      const { code, err } = await cli(daemon, ['stack', 'deploy', '-d', ...args, 's'], { files, env });
      assert.equal(code, 0, err);
      const { Image, User } = containerOf(deployed(daemon, 'Services').at(-1));
      return [Image.split(':')[0], User];
    };
    assert.deepEqual(await imageAndUser([]), ['a', 'b']);
    assert.deepEqual(await imageAndUser([], ';'), ['a', 'b']);
    assert.deepEqual(await imageAndUser(['-c', '/s/c.yml']), ['a', '']);
  });

  it('reads quotes, comments and variables in env files, and nothing of it in raw ones', async () => {
    const text = `# comment
export A=1 # one
B = "two\\nlines $A" # two
C='$A # three'
D=$A\${NO:-x}#y
E=
F: g
G="several
lines"
`;
    assert.deepEqual(Object.fromEntries(parseDotenv(text, 'a.env', {}, assert.fail)), {
      A: '1',
      B: 'two\nlines 1',
      C: '$A # three',
      D: '1x#y',
      E: '',
      F: 'g',
      G: 'several\nlines',
    });
    assert.throws(
      () => parseDotenv('A=1\n\nB="2', 'a.env', {}, assert.fail),
      /the value of B has no closing quote \(a\.env:3\)/,
    );
    assert.throws(() => parseDotenv('A=1\n= 2', 'a.env', {}, assert.fail), /"= 2" is not a variable.* \(a\.env:2\)/);
    const { services } = await deploy({
      '/s/c.yml':
        'services: {web: {image: web, env_file: [{path: a.env, format: raw}, {path: b.env, required: false}]}}',
      '/s/a.env': 'A="1" # one\n',
    });
    assert.deepEqual(containerOf(services.web).Env, ['A="1" # one']);
  });

  it('says which variables in env files are not set', async () => {
    const { err, services } = await deploy({
      '/s/c.yml': 'services: {a: {image: web, env_file: a.env}, b: {image: web, env_file: a.env}}',
      '/s/a.env': "PASSWORD=pa$word\nOTHER='pa$word'\n",
    });
    assert.deepEqual(containerOf(services.a).Env, ['OTHER=pa$word', 'PASSWORD=pa']);
    assert.match(
      err,
      /^Variables that are not set default to an empty string: word \(\/s\/a\.env\)\n[^\n]*docker stack[^\n]*\n$/,
    );
  });

  it('extends services, also of other files with their own paths', async () => {
    const { code, err, services } = await deploy({
      '/s/c.yml': `services:
  web:
    extends: {file: common/base.yml, service: app}
    environment: {A: "", B: own}
    ports: !override ["81:80"]
  worker: {extends: web, command: work}`,
      '/s/common/base.yml': `services:
  app: {extends: root, env_file: app.env, environment: {A: base, C: base}, volumes: ["./data:/data"], ports: ["80:80"]}
  root: {image: app, labels: {a: b}}
  unused: {nonsense: true}`,
      '/s/common/app.env': 'D=file\n',
    });
    assert.equal(`${code} ${err}`, '0 ');
    const { Image, Env, Mounts, Labels } = containerOf(services.web);
    assert.deepEqual([Image, Env, Labels.a], ['app:latest', ['A=', 'B=own', 'C=base', 'D=file'], 'b']);
    assert.equal(Mounts[0].Source, '/s/common/data');
    assert.deepEqual(
      [services.web.EndpointSpec.Ports.length, services.web.EndpointSpec.Ports[0].PublishedPort],
      [1, 81],
    );
    assert.deepEqual(containerOf(services.worker).Args, ['work']);
    const circle = await deploy({ '/s/c.yml': 'services:\n  a: {extends: b}\n  b: {extends: a}' });
    assert.match(circle.err, /the service extends itself \(\/s\/c\.yml:2\)/);
    const missing = await deploy({ '/s/c.yml': 'services:\n  a: {extends: {service: x}}' });
    assert.match(missing.err, /there is no service x in this file \(\/s\/c\.yml:2\)/);
  });

  it('includes other projects with their own directories and variables', async () => {
    const files = {
      '/s/c.yml':
        'include: [db/db.yml, {path: [q.yml], project_directory: q, env_file: q.env}]\nservices: {web: {image: web, depends_on: [db]}}',
      '/s/db/db.yml':
        'services: {db: {image: "db:$TAG", volumes: ["./data:/data"], secrets: [key]}}\nsecrets: {key: {file: key.txt}}',
      '/s/db/.env': 'TAG=5\n',
      '/s/db/key.txt': 'secret',
      '/s/q.yml': 'services: {queue: {image: "q:$TAG", volumes: ["./data:/data"]}}',
      '/s/q.env': 'TAG=6\n',
    };
    const { code, err, bodies, services } = await deploy(files);
    assert.deepEqual([code, err], [0, '']);
    assert.equal(containerOf(services.db).Secrets[0].SecretName, 's_key');
    assert.deepEqual(
      bodies.map((spec) => [containerOf(spec).Image, containerOf(spec).Mounts[0]?.Source]),
      [
        ['db:5', '/s/db/data'],
        ['q:6', '/s/q/data'],
        ['web:latest', undefined],
      ],
    );
    const itself = await deploy({ '/s/c.yml': 'include: [c.yml]\nservices: {}' });
    assert.match(itself.err, /\/s\/c\.yml includes itself \(\/s\/c\.yml:1\)/);
  });

  it('replaces and removes parts of earlier files', async () => {
    const { services } = await deploy(
      {
        '/s/c.yml':
          'services: {web: {image: a, environment: {A: "1", B: "2"}, command: x, tty: true, ports: ["80:80"]}}',
        '/s/d.yml':
          'services: {web: {environment: {A: !reset null}, command: !reset [], tty: !override false, ports: !override ["81:80"]}}',
      },
      ['-c', '/s/d.yml'],
    );
    const { Env, Args, TTY } = containerOf(services.web);
    assert.deepEqual([Env, Args, TTY], [['B=2'], [], false]);
    assert.equal(services.web.EndpointSpec.Ports.length, 1);
  });

  it('waits for dependencies by label, and makes jobs of those that have to complete', async () => {
    const { bodies, services, err } = await deploy({
      '/s/c.yml': `services:
  web:
    image: web
    depends_on:
      migrate: {condition: service_completed_successfully}
      db: {condition: service_healthy}
      trace: {condition: service_started, required: false}
  migrate: {image: web, restart: always, depends_on: [db], deploy: {update_config: {order: start-first}}}
  db: {image: db}`,
    });
    assert.equal(err, '');
    assert.deepEqual(
      bodies.map(({ Name }) => Name),
      ['s_db', 's_migrate', 's_web'],
    );
    assert.equal(services.web.Labels['shoal.depends-on'], 's_migrate:completed,s_db:healthy');
    assert.equal(services.migrate.Labels['shoal.depends-on'], 's_db:started');
    assert.deepEqual([services.migrate.Mode, services.migrate.UpdateConfig], [{ ReplicatedJob: {} }, undefined]);
    assert.equal(services.migrate.TaskTemplate.RestartPolicy.Condition, 'on-failure');
    const modeOf = async (mode: string) => {
      const job = `{image: web, deploy: {mode: ${mode}}}`;
      const web = '{image: web, depends_on: {job: {condition: service_completed_successfully}}}';
      return (await deploy({ '/s/c.yml': `services: {job: ${job}, web: ${web}}` })).services.job.Mode;
    };
    assert.deepEqual(await modeOf('replicated'), { ReplicatedJob: {} });
    assert.deepEqual(await modeOf('global'), { GlobalJob: {} });
    const alone = await deploy({ '/s/c.yml': 'services:\n  web:\n    image: web\n    depends_on: [gone]' });
    assert.match(alone.err, /^\/s\/c\.yml:4: gone is not deployed, so nothing waits for it\n$/);
  });

  it('accepts files of version 2 with the older keys', async () => {
    const { code, err, services } = await deploy({
      '/s/c.yml': `version: "2.1"
services:
  web: {image: web, mem_limit: 64m, cpus: 0.5, pids_limit: 9, scale: 2, restart: no, links: ["db:database"], privileged: true, volumes: ["./data:/data"]}
  db: {image: db, container_name: shop-db, volume_driver: nfs, volumes: ["files:/files"], gpus: all}
volumes: {files: }`,
    });
    assert.match(`${code} ${err}`, /^0 \S+:4: container_name is only.*\n$/);
    const { Resources, RestartPolicy } = services.web.TaskTemplate;
    assert.deepEqual(Resources, { Limits: { NanoCPUs: 5e8, MemoryBytes: 67_108_864, Pids: 9 } });
    assert.deepEqual([RestartPolicy, services.web.Mode.Replicated.Replicas], [{ Condition: 'none' }, 2]);
    assert.equal(services.web.Labels['shoal.privileged'], 'true');
    assert.deepEqual(containerOf(services.web).Mounts[0].BindOptions, { CreateMountpoint: true });
    assert.deepEqual(services.db.TaskTemplate.Networks[0].Aliases, ['db', 'shop-db', 'database']);
    assert.equal(containerOf(services.db).Mounts[0].VolumeOptions.DriverConfig.Name, 'nfs');
    assert.equal(services.db.Labels['shoal.gpus'], '[{"count":"all"}]');
  });

  it('reads permissions in quotes as octal, and takes extensions among services for no services', async () => {
    const { code, err, services } = await deploy({
      '/s/c.yml': `services:
  x-log: {logging: {driver: none}}
  x-ray: {image: ray}
  web: {image: web, ports: [{target: 80, published: "8000-8010"}], configs: [{source: conf, mode: "0440"}]}
configs: {conf: {content: x}}`,
    });
    assert.deepEqual([code, Object.keys(services)], [0, ['x-ray', 'web']]);
    assert.equal(containerOf(services.web).Configs[0].File.Mode, 0o440);
    assert.equal(services.web.EndpointSpec.Ports[0].PublishedPort, 8000);
    assert.match(err, /^\/s\/c\.yml:4: only the first port of a published range is used/);
  });

  it('leaves out a secret without content if no service uses it', async () => {
    const files = {
      '/s/c.yml':
        'services: {web: {image: a}, tool: {image: a, profiles: [p], secrets: [x]}}\nsecrets: {x: {file: no}}',
    };
    const { code, err } = await deploy(files);
    assert.equal(code, 0, err);
    assert.match(err, /^\/s\/c\.yml:2: this secret is skipped because no service uses it: open/m);
    assert.match((await deploy(files, ['--profile', 'p'])).err, /open \/s\/no: no such file/);
  });

  it('takes equal limits in two spellings for one, and 0 for none', async () => {
    const { services, err } = await deploy({
      '/s/c.yml':
        'services: {web: {image: a, cpus: 0.5, mem_limit: 0, deploy: {resources: {limits: {cpus: "0.50", memory: 8m}}}}}',
    });
    assert.deepEqual(
      [err, services.web.TaskTemplate.Resources.Limits],
      ['', { NanoCPUs: 5e8, MemoryBytes: 8 * 2 ** 20, Pids: 0 }],
    );
  });

  it('creates secrets and configs from the file itself and from variables', async () => {
    const files = (source: string) => ({ '/s/c.yml': `services: {}\nconfigs:\n  conf: {${source}}` });
    const sent = () => Buffer.from(deployed(daemon, 'Configs').at(-1).Data, 'base64').toString();
    await deploy(files('content: "port $PORT"'), [], { env: { PORT: '80' } });
    assert.equal(sent(), 'port 80');
    await deploy(files('environment: PORT'), [], { env: { PORT: '80' } });
    assert.equal(sent(), '80');
    assert.match(
      (await deploy(files('environment: PORT'))).err,
      /a variable; PORT is not set: set it in the environment or in \.env \(\/s\/c\.yml:3\)/,
    );
    assert.match((await deploy(files('labels: {}'))).err, /configs\.conf must have a file, content or environment/);
  });
});
