// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variables of compose files look like those of templates
import assert from 'node:assert/strict';
import { type CliEnvironment, cli } from '../../helpers/cli.js';
import { stackLabels, VolumeCluster } from '../../helpers/reported-volumes.js';

type Files = Record<string, string>;
const db = (keys: string) => `services: {db: {image: db, ${keys}}}\n`;
const withData = db('volumes: ["data:/data"]');
const labelled = (section: string, key: string) => `${section}: {${key}: {labels: {a: b}}}`;

/** `deployed` is a file that says plainly what the former reader made of `files`. */
const cases: Record<string, { deployed: string; files: Files; env?: Files; says: RegExp }> = {
  'the name of a volume was lost in a merge': {
    deployed: `${withData}volumes: {data: }`,
    files: { 'a.yml': `${withData}volumes: {data: {name: production}}`, 'b.yml': labelled('volumes', 'data') },
    says: /b.yml:1: service s_db: the mount at \/data is s_data, and would be production .*\n.* set volumes.data.name to s_data/,
  },
  'an empty declaration replaced the name, for Docker’s client alone': {
    deployed: `${withData}volumes: {data: }`,
    files: { 'a.yml': `${withData}volumes: {data: {name: production}}`, 'b.yml': 'volumes: {data: }' },
    says: /would be production \(as read by docker stack\)/,
  },
  'external was lost': {
    deployed: `${withData}volumes: {data: }`,
    files: { 'a.yml': `${withData}volumes: {data: {external: true}}`, 'b.yml': labelled('volumes', 'data') },
    says: /is s_data, and would be data /,
  },
  'the options of a volume were lost': {
    deployed: `${withData}volumes: {data: {driver_opts: {type: cifs}}}`,
    files: {
      'a.yml': `${withData}volumes: {data: {driver_opts: {o: "password=hidden,uid=1"}}}`,
      'b.yml': 'volumes: {data: {driver_opts: {type: cifs}}}',
    },
    says: /driver_opts.o of the volume s_data is none, and would be "password=…,uid=1".*\n.* remove volumes.data.driver_opts.o/,
  },
  'Docker’s client did not read .env': {
    deployed: `${withData}volumes: {data: {name: dev}}`,
    files: { 'a.yml': `${withData}volumes: {data: {name: "\${NAME:-dev}"}}`, '.env': 'NAME=production' },
    says: /is dev, and would be production \(as read by docker stack\)/,
  },
  'a folder comes from .env, beside a variable that the file requires': {
    deployed: db('volumes: ["/data:/data"]'),
    files: { 'a.yml': db('user: "${ID:?}", volumes: ["${ROOT}/data:/data"]'), '.env': 'ROOT=/srv\nID=1' },
    says: /is \/data, and would be \/srv\/data.*\n.* services.db.volumes/,
  },
  'the project’s name came from the shell': {
    deployed: `${withData}volumes: {data: {name: old_data}}`,
    files: { 'a.yml': `${withData}volumes: {data: {name: "\${COMPOSE_PROJECT_NAME}_data"}}` },
    env: { COMPOSE_PROJECT_NAME: 'old' },
    says: /is old_data, and would be s_data \(as read by docker stack\)/,
  },
  'the name of a network was lost': {
    deployed: `${db('networks: [back]')}networks: {back: }`,
    files: {
      'a.yml': `${db('networks: [back]')}networks: {back: {name: inner}}`,
      'b.yml': labelled('networks', 'back'),
    },
    says: /networks is s_back, and would be inner.*\n.* set networks.back.name to s_back/,
  },
  'an internal network was left open': {
    deployed: `${db('networks: [back]')}networks: {back: }`,
    files: {
      'a.yml': `${db('networks: [back]')}networks: {back: {internal: true}}`,
      'b.yml': labelled('networks', 'back'),
    },
    says: /network s_back: internal is false, and would be true/,
  },
  'Docker’s client ignored network_mode': {
    deployed: db('tty: false'),
    files: { 'a.yml': db('network_mode: host') },
    says: /networks is s_default, and would be host \(as read by docker stack\)/,
  },
  'a later file moved a config': {
    deployed: `${db('configs: [{source: c, target: /y}]')}configs: {c: {content: c}}`,
    files: {
      'a.yml': `${db('configs: [{source: c, target: /x}]')}configs: {c: {content: c}}`,
      'b.yml': db('configs: [{source: c, target: /y}]'),
    },
    says: /the config at \/x is none, and would be s_c.*\n.* services.db.configs of the last file, with !override/,
  },
};

describe('a deployed stack whose files were read in another way', () => {
  let api: VolumeCluster;
  beforeEach(async () => {
    api = await new VolumeCluster().start();
    await api.addEmptyEngine();
  });
  afterEach(() => api.stop());

  const deploy = (named: Files, flags: string[] = [], world: CliEnvironment = {}) => {
    const files = Object.fromEntries(Object.entries(named).map(([name, text]) => [`/s/${name}`, text]));
    const chosen = Object.keys(files).flatMap((path) => (path.endsWith('.yml') ? ['-c', path] : []));
    const args = ['stack', 'deploy', '-d', '--resolve-image=never', ...chosen, ...flags, 's'];
    return cli({ host: `unix://${api.socket}` }, args, { ...world, files });
  };
  const succeeds = async (...args: Parameters<typeof deploy>) => {
    const { code, err } = await deploy(...args);
    assert.equal(code, 0, err);
  };
  const state = () =>
    Promise.all(
      ['services', 'networks', 'secrets', 'configs'].map(async (kind) => (await api.call('GET', `/${kind}`)).body),
    );
  const source = async () => (await state())[0][0].Spec.TaskTemplate.ContainerSpec.Mounts[0].Source;

  for (const [name, { deployed, files, env, says }] of Object.entries(cases)) {
    it(`stops before any change where ${name}`, async () => {
      await succeeds({ 'a.yml': deployed });
      const before = await state();
      for (const flags of [[], ['--dry-run'], ['--prune']]) {
        const { code, out, err } = await deploy(files, flags, { env });
        assert.deepEqual([code, out], [1, ''], err);
        assert.match(err, says);
        assert.match(err, /deploy with --accept-new-reading/);
      }
      assert.deepEqual(await state(), before);
      await succeeds(files, ['--accept-new-reading'], { env });
    });
  }

  const { deployed, files } = cases['the name of a volume was lost in a merge']!;

  it('keeps its volume by the remedy', async () => {
    await succeeds({ 'a.yml': deployed });
    await succeeds({ ...files, 'b.yml': 'volumes: {data: {name: s_data, labels: {a: b}}}' });
    assert.equal(await source(), 's_data');
  });

  it('needs the flag once', async () => {
    await succeeds({ 'a.yml': deployed });
    await succeeds(files, ['--accept-new-reading']);
    await succeeds(files);
    assert.equal(await source(), 'production');
  });

  it('stops too when a file comes from standard input', async () => {
    await succeeds({ 'a.yml': deployed });
    const { err } = await deploy({ 'a.yml': files['a.yml']! }, ['-c', '-'], { input: files['b.yml'] });
    assert.match(err, /standard input:1: service s_db: the mount at \/data is s_data/);
  });

  const mounted = `${db('volumes: ["${VOLUME}:/data"]')}volumes: {data: {name: production}}`;
  const renamings: Record<string, Files> = {
    'a merge and .env together': {
      'a.yml': mounted,
      'b.yml': labelled('volumes', 'data'),
      '.env': 'VOLUME=data',
    },
    'a # at the start of a value': {
      'a.yml': `${withData}volumes: {data: {name: "s_data\${NEW:+_new}"}}`,
      '.env': 'NEW= # optional',
    },
  };
  for (const [name, files] of Object.entries(renamings)) {
    it(`is still stopped by the data guard where ${name} would leave its volume behind`, async () => {
      await succeeds({ 'a.yml': deployed });
      api.addTask('s_db', 'node2');
      api.addVolume('node2', 's_data', { Labels: stackLabels('s') });
      const { code, err } = await deploy(files, ['--accept-new-reading']);
      assert.deepEqual([code, await source()], [1, 's_data'], err);
      assert.match(err, /s_data.*--accept-data-loss/s);
    });
  }

  it('takes changes of the files and of their variables without a flag', async () => {
    const text = `${db('volumes: ["data:/data"], secrets: [key]')}secrets: {key: {environment: P}}\n`;
    for (const name of ['one', 'two']) {
      await succeeds({ 'a.yml': `${text}volumes: {data: {name: ${name}}}`, '.env': `P=#${name}` });
      assert.equal(await source(), name);
    }
    for (const name of ['three', 'four']) {
      const named = `${text}volumes: {data: {name: "\${NAME:-dev}"}}`;
      await succeeds({ 'a.yml': named, 'b.yml': labelled('volumes', 'data'), '.env': `NAME=${name}\nP=${name}` });
      assert.equal(await source(), name);
    }
  });
});
