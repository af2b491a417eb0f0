// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variables of compose files look like those of templates
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { planPastedStack } from '../../../../src/compose/pasted.js';
import { readPasted } from '../../../../src/features/stacks/pasted/reader.js';
import { systemClock } from '../../../../src/model/async/clock.js';
import { ApiFixture } from '../../../helpers/api-fixture.js';
import { cli } from '../../../helpers/cli.js';

/** The service's `keys` are in line 4, and `rest` begins in line 5. */
const fileWith = (keys: string, rest = '') => `services:\n  web:\n    image: i\n    ${keys}\n${rest}`;
const plan = (compose: string, variables = '') => planPastedStack({ stack: 's', compose, variables });

describe('a compose file as text', () => {
  const here = import.meta.filename; // a file that exists
  const device = 'volumes: {v: {driver: local, driver_opts: {o: bind, device: ./data}}}';
  const refusals: [string, string, RegExp][] = [
    [`env_file: ${here}`, '', /^services\.web\.env_file: .*under environment.*compose\.yml:4\)/],
    ['env_file: [{path: a, required: false}]', '', /^services\.web\.env_file: /],
    [`label_file: ${here}`, '', /^services\.web\.label_file: .*under labels/],
    ['tty: true', `include: [${here}]`, /^include: .*stack config.*:5\)/],
    [`extends: {file: ${here}, service: a}`, '', /^services\.web\.extends\.file: .*copy that service/],
    [`security_opt: ["seccomp=${here}"]`, '', /^services\.web\.security_opt: .*the profile itself/],
    ['secrets: [k]', `secrets: {k: {file: ${here}}}`, /^secrets\.k\.file: .*environment: NAME.*:5\)/],
    ['configs: [k]', 'configs: {k: {file: /compose.yml}}', /^configs\.k\.file: /],
    ['secrets: [k]', 'secrets: {k: {environment: PATH}}', /^secrets\.k\.environment: PATH is not set; add it/],
    ['volumes: ["~/a:/a"]', '', /^services\.web\.volumes: .*~\/a .*absolute path/],
    ['volumes: [{type: bind, source: a, target: /a}]', '', /^services\.web\.volumes: .*absolute path/],
    ['volumes: ["v:/v"]', device, /^volumes\.v\.driver_opts\.device: .*absolute path/],
    ['user: $PATH$HOME', '', /^services\.web\.user: PATH is not set, nor is HOME; add it.*:4\)/],
    ['user: ${PATH:?}', '', /^services\.web\.user: required variable PATH .*add it to the variables/],
    ['tty: true', '  built: {build: .}', /^services\.built\.build: .*name a prebuilt image.*:5\)/],
    ['tty: true', '---\nservices: {web: {env_file: a}}', /^services\.web\.env_file: .*:6\)/],
    ['extends: base', '  base: {profiles: [x], env_file: a}\n  c: {image: i, env_file: a}', /\.env_file: pasted/],
  ];
  it('is refused with key, line and way out where it refers to a file or an environment', async () => {
    for (const [keys, rest, message] of refusals) await assert.rejects(plan(fileWith(keys, rest)), { message });
  });

  it('has the variables that come with it, and no others', async () => {
    const text = fileWith('environment: [A=$A, B, PATH]\n    secrets: [k]', 'secrets: {k: {environment: K}}');
    const { plan: planned, warnings } = await plan(text, 'A="one two"\nB=${A}!\nK=hidden');
    const [[spec] = []] = planned.services;
    assert.deepEqual(spec?.TaskTemplate?.ContainerSpec?.Env, ['A=one two', 'B=one two!', 'PATH']);
    assert.equal(atob(planned.files.secret[0]!.Data!), 'hidden');
    assert.match(warnings.join(), /compose\.yml:4: a name without a value stays unset/);
    await assert.rejects(plan(text, 'A=$PATH'), /PATH is not set.*variables:1/);
  });

  it('may have files in what is not deployed, and a build beside an image', async () => {
    const rest = '  debug: {image: i, profiles: [debug], env_file: a}\nsecrets: {k: {file: a}}';
    const { plan: planned, keys, warnings } = await plan(fileWith('build: .', rest));
    assert.deepEqual([planned.services.length, planned.files.secret, keys], [1, [], ['web', 'debug']]);
    assert.match(warnings.join(), /COMPOSE_PROFILES: debug.*nothing is built.*secrets\.k is skipped/);
    await assert.rejects(plan(fileWith('build: .', rest), 'COMPOSE_PROFILES=debug'), /debug\.env_file/);
  });
});

describe('POST /shoal/stacks/{name}/compose', () => {
  const api = new ApiFixture();
  before(async () => {
    await api.start();
    api.backend.initCluster();
    await api.addEmptyEngine();
  });
  after(() => api.stop());
  const post = (body: object, stack = 's', headers = {}) =>
    api.call('POST', `/shoal/stacks/${stack}/compose`, body, headers);

  it('changes nothing with the exported file of a stack with secrets, also after an update of an image', async () => {
    const path = join(api.folder, 'compose.yml');
    writeFileSync(join(api.folder, 'key'), 'hidden');
    const keys =
      'secrets: [k]\n    configs: [c]\n    environment: [PRICE=$$5]\n    ulimits: {core: 9223372036854775807}';
    writeFileSync(
      path,
      fileWith(
        keys,
        '  db: {image: d, volumes: [v:/v]}\nvolumes: {v: {driver_opts: {}}}\nsecrets: {k: {file: key}}\nconfigs: {c: {content: text}}',
      ),
    );
    for (const args of [
      ['stack', 'deploy', '-d', '-c', path, 'kept'],
      ['service', 'update', '-d', '--image', 'd:2', 'kept_db'],
    ]) {
      const { code, err } = await cli({ host: `unix://${api.socket}` }, args, { folder: api.folder });
      assert.equal(code, 0, err);
    }
    const { index } = api.backend.view;
    const Compose = (await api.call('GET', '/shoal/stacks/kept/compose')).text;
    const { status, body } = await post({ Compose, Prune: true }, 'kept');
    assert.deepEqual([status, api.backend.view.index], [200, index], JSON.stringify(body));
  });

  it('has the rights of the token', async () => {
    const headersOf = async (Name: string, Role: string, Stack = '') => {
      const { body } = await api.call('POST', '/shoal/tokens/create', { Name, Role, Stack });
      return { Authorization: `Bearer ${body.Token}` };
    };
    const [viewer, team] = [await headersOf('wall', 'view'), await headersOf('team', 'operate', 'own')];
    const Compose = fileWith('tty: true');
    assert.equal((await post({ Compose }, 'own', viewer)).status, 403);
    assert.equal((await post({ Compose }, 'other', team)).status, 403);
    assert.equal((await post({ Compose: fileWith('volumes: ["/:/host"]') }, 'own', team)).status, 403);
    assert.equal((await post({ Compose }, 'own', team)).status, 200);
  });

  const lines = (count: number, line: (at: number) => string) => Array.from({ length: count }, (_, at) => line(at + 1));
  const aliases = lines(30, (at) => `x-${at}: &a${at} [*a${at - 1}, *a${at - 1}]`).join('\n');
  const doubled = (count: number) => lines(count, (at) => `A${at}=$A${at - 1}$A${at - 1}`).join('\n');
  const hostile: [string, object, RegExp][] = [
    ['no text', { Compose: ['a'] }, /Compose.*must be a string/],
    ['too much text', { Compose: `#${'a'.repeat(600_000)}` }, /above the limit of 524288/],
    ['aliases that expand', { Compose: `x-0: &a0 a\n${aliases}` }, /aliases expand to/],
    [
      'aliases of a long text',
      { Compose: `x-a: &a ${'a'.repeat(100_000)}\nx-b: [${'*a,'.repeat(700)}]` },
      /characters/,
    ],
    ['ports that expand', { Compose: fileWith('ports: ["1-15000:1-15000"]') }, /expands to \d+ bytes/],
    ['depth', { Compose: `a: ${'['.repeat(20_000)}${']'.repeat(20_000)}` }, /nested too deeply/],
    [
      'variables that expand',
      { Compose: fileWith('user: $A28'), Variables: `A0=a\n${doubled(28)}` },
      /variables expand to/,
    ],
    [
      'what needs too much memory',
      { Compose: fileWith(`environment: [${lines(28, (at) => `B${at}=b$A21`)}]`), Variables: `A0=€\n${doubled(21)}` },
      /MiB of memory/,
    ],
  ];
  for (const [what, body, message] of hostile) {
    it(`refuses ${what}`, async () => {
      const answer = await post(body);
      assert.equal(answer.status, 400);
      assert.match(answer.body.message, message);
    });
  }

  it('gives up on a text that takes too long, and lets only a few wait', async () => {
    const clock = Object.assign(Object.create(systemClock), {
      after: (_: number, call: () => void) => {
        call();
        return () => {};
      },
    });
    const task = { stack: 's', compose: fileWith('tty: true'), variables: '' };
    const read = () => readPasted(task, clock, new AbortController().signal).catch(({ message }) => message);
    const messages = await Promise.all(Array.from({ length: 9 }, read));
    assert.match(messages[0], /takes more than 15 s to read/);
    assert.match(messages[8], /8 compose files are waiting/);
  });
});
