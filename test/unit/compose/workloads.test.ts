import assert from 'node:assert/strict';
import { printProject } from '../../../src/compose/print.js';
import { type Files, planInMemory } from '../../helpers/compose-judge/in-memory.js';

/** Also checks that what `stack config` prints means the same. */
async function specsOf(text: string, files: Files = {}) {
  const { project, specs } = await planInMemory({ ...files, 'compose.yml': text });
  assert.deepEqual((await planInMemory({ 'compose.yml': printProject(project) })).specs, specs);
  return specs;
}
const containerOf = async (key: string, text: string, files?: Files) =>
  (await specsOf(text, files)).get(key)!.TaskTemplate!.ContainerSpec!;

describe('a step of pre_start', () => {
  it('is merged into its service like a later file', async () => {
    const { User, Dir, Command, Args, CapabilityAdd, Mounts } = await containerOf(
      'web-pre-start-1',
      `services:
        web:
          {image: i, user: app, working_dir: /www, entrypoint: run, command: serve, cap_add: [CHOWN], volumes: ["/a:/a:ro", "/b:/b"],
           pre_start: [{command: migrate, user: root, cap_add: [KILL], volumes: ["/a:/a"]}]}`,
    );
    assert.deepEqual([User, Dir, Command, Args], ['root', '/www', ['run'], ['migrate']]);
    assert.deepEqual(CapabilityAdd, ['CAP_CHOWN', 'CAP_KILL']);
    assert.deepEqual(
      Mounts!.map(({ Target, ReadOnly }) => `${Target} ${ReadOnly}`),
      ['/a undefined', '/b undefined'],
    );
  });

  it('has its own files, relative to the file that declares it', async () => {
    const step = '{env_file: step.env, volumes: ["./in:/in"], environment: [D]}';
    const { Env, Mounts, Labels } = await containerOf('web-pre-start-1', 'include: [d/c.yml]', {
      'd/c.yml': `services: {web: {image: i, env_file: web.env, environment: [A=web], labels: [traefik.a=b], pre_start: [${step}]}}`,
      'd/web.env': 'B=web\nC=web',
      'd/step.env': 'A=step\nB=step',
      'd/.env': 'D=included',
    });
    assert.deepEqual([Env, Mounts![0]!.Source], [['A=web', 'B=step', 'C=web', 'D=included'], '/d/in']);
    assert.equal(Labels!['traefik.a'], undefined);
  });

  it('is named with its line for a mistake of its own', async () => {
    const text = 'services:\n  web:\n    image: i\n    pre_start:\n      - {}\n      - volumes: ["no:/a"]';
    await assert.rejects(specsOf(text), /web-pre-start-2: undefined volume "no" \(compose\.yml:6\)/);
  });
});

describe('a top-level job', () => {
  const job = (keys: string) => `services: {web: {image: i}}\njobs:\n  a:\n    image: i\n    ${keys}`;
  const scheduleOf = async (text: string, files?: Files) => {
    const { Labels, Mode, TaskTemplate } = (await specsOf(text, files)).get('a')!;
    assert.deepEqual([Mode, TaskTemplate!.RestartPolicy], [{ ReplicatedJob: {} }, { Condition: 'none' }]);
    return Object.entries(Labels!).flatMap(([name, value]) => (name.startsWith('shoal.schedule') ? value : []));
  };

  it('becomes a scheduled job that is not retried', async () => {
    assert.deepEqual(await scheduleOf(job('triggers: {manual: true}')), ['manual']);
    assert.deepEqual(await scheduleOf(job('triggers: {schedule: ["0 3 * * *"]}')), ['0 3 * * *']);
    const long = '{cron: "@daily", timezone: Europe/Paris, concurrency: forbid, missed_fires: skip}';
    assert.deepEqual(await scheduleOf(job(`triggers: {schedule: [${long}]}`)), ['@daily', 'Europe/Paris', '30s']);
  });

  it('is included, extended, merged and interpolated like a service', async () => {
    const files = {
      'd/c.yml': 'jobs: {a: {extends: {file: base.yml, service: b}, command: [a], triggers: {schedule: ["@daily"]}}}',
      'd/base.yml': 'jobs: {b: {image: i, user: $SET, volumes: ["./x:/x"]}}',
    };
    const text = 'include: [d/c.yml]\n---\njobs: {a: {command: [b], triggers: {schedule: !override ["@hourly"]}}}';
    assert.deepEqual(await scheduleOf(text, files), ['@hourly']);
    const { User, Args, Mounts } = await containerOf('a', text, files);
    assert.deepEqual([User, Args, Mounts![0]!.Source], ['set', ['b'], '/d/x']);
  });

  for (const [keys, message] of [
    ['tty: true', /jobs\.a\.triggers: add a schedule, or manual: true \(compose\.yml:3\)/],
    ['triggers: {schedule: [a]}', /jobs\.a\.triggers\.schedule\.0: "a" is not a valid schedule.*:5\)/],
    ['triggers: {schedule: ["@daily", "@hourly"]}', /one schedule.*add a job that extends this one.*:5\)/],
    ['cpu_count: 1\n    triggers: {manual: true}', /^jobs\.a\.cpu_count: .*:5\)/],
    ['volumes: ["no:/a"]\n    triggers: {manual: true}', /undefined volume "no" \(compose\.yml:5\)/],
    ['triggers: {manual: true}\n  web: {}', /web is both a service and a job; rename one of them/],
    [
      'triggers: {manual: true}\n---\nservices: {web: {depends_on: [a]}}',
      /nothing can wait for it; move a to services/,
    ],
  ] as const) {
    it(`is refused with its line and the remedy for ${JSON.stringify(keys)}`, () =>
      assert.rejects(specsOf(job(keys)), { message }));
  }
});

describe('a service', () => {
  const web = (keys: string) => `services: {web: {image: i, ${keys}}}\nnetworks: {a: {}, b: {}}\n`;

  it('can do without its name on one network', async () => {
    const specs = await specsOf(web('networks: {a: {aliases: [c], use_service_name_alias: false}, b: {}}'));
    assert.deepEqual(
      specs.get('web')!.TaskTemplate!.Networks!.map(({ Aliases }) => Aliases),
      [['c'], ['web']],
    );
  });

  it('mounts ~bob from its project, and ~/bob from the home directory', async () => {
    const { Mounts } = await containerOf('web', web('volumes: ["~bob/x:/a", "~/bob:/b", "~:/c"]'));
    assert.deepEqual(
      Mounts!.map(({ Source }) => Source),
      ['/~bob/x', '/home/bob', '/home'],
    );
  });

  it('needs both values of a limit once all files are merged', () =>
    assert.rejects(
      specsOf(web('ulimits: {nofile: {soft: 1}}')),
      /ulimits\.nofile hard is required \(compose\.yml:1\)/,
    ));

  it('is not read from a repository or a registry', async () => {
    const remedy = /remote compose files are not supported; copy it into the project.* \(compose\.yml:1\)/;
    for (const path of ['oci://registry.test/a:1', 'https://git.test/a.git#main:c.yml', 'git@git.test:a.git']) {
      await assert.rejects(specsOf(`include: ["${path}"]`), remedy);
      await assert.rejects(specsOf(web(`extends: {service: a, file: "${path}"}`)), remedy);
    }
  });
});
