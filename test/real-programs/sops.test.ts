import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { parseAllDocuments } from 'yaml';
import { generateStackKeys } from '../../src/features/git-deploy/api/credentials.js';
import { decryptSops, isEncryptedBySops } from '../../src/features/git-deploy/program/sops/sops.js';
import { concealTask } from '../../src/model/access/conceal.js';
import { maskOutput, secretsInSpec } from '../../src/model/access/mask-output.js';
import { complete } from '../../src/model/encoding/codec.js';
import { GitCluster } from '../helpers/git/git-cluster.js';
import { useSops } from '../helpers/git/sops.js';
import { itInFull } from '../helpers/seeds.js';
import { tokenClient } from '../helpers/token-client.js';

const yamlFile = `# about the file
password: "yes"
numbers: [1, -2.5, 9007199254740993, true, null, ""]
nested:
  # about the key
  "a: b": |
    two
    lines
  port_unencrypted: 5432
  debug_unencrypted: false
merged:
  <<: {a: b}
  ratio_unencrypted: 1e-7
list:
  # about the item
  - {name: ü}
---
second: document
`;

describe('a file that the real SOPS has encrypted', () => {
  const sops = useSops();
  let key: { identity: string; recipient: string };
  let otherRecipient: string;
  before(async () => {
    const [own, other] = await Promise.all(['shop', 'blog'].map(generateStackKeys));
    key = { identity: own!.AgeIdentity!, recipient: own!.AgeRecipient! };
    otherRecipient = other!.AgeRecipient!;
  });
  const encrypt = (name: string, content: string | Buffer, ...flags: string[]) =>
    sops([...flags, '--encrypt', '--age', `${otherRecipient},${key.recipient}`], name, content);
  /** By Shoal, and by SOPS. */
  async function decryptions(name: string, content: string | Buffer, ...flags: string[]): Promise<[Buffer, Buffer]> {
    const encrypted = encrypt(name, content, ...flags);
    assert.deepEqual([isEncryptedBySops(encrypted), isEncryptedBySops(Buffer.from(content))], [true, false]);
    const types = flags.filter((flag) => flag.includes('put-type'));
    return [
      (await decryptSops(encrypted, name, key)).content,
      sops([...types, '--decrypt'], name, encrypted, key.identity),
    ];
  }

  for (const [name, content, ...flags] of [
    ['app.env', 'A=1\nEMPTY=\nQUOTED="a b=c #d"\nLINES=a\\nb\nOPEN_unencrypted=ü\n'],
    ['windows.env', '\uFEFFA=1\r\n# a comment\r\nB_unencrypted=2\r\n'],
    ['twice.env', 'A=1\nB=2\nA=3\n'],
    ['app.ini', 'top = 1\n[db]\npassword = `a#b`\nport_unencrypted = 5432\n'],
    ['whole.json', '{ "type": "service_account" }', '--input-type=binary', '--output-type=binary'],
    ['data.json', '{"data": "<a>"}'],
    ['.env.production', 'A=1\n', '--input-type=dotenv', '--output-type=dotenv'],
    ['password.txt', 'ü secret\n'],
    ['key.der', randomBytes(300)],
    ['settings.json', '{"b": {"2": [1, 2.5, true, null, [], {}], "1": "\\"ü\\n"}, "data": "a"}'],
  ] as [string, string | Buffer, ...string[]][])
    it(`is decrypted to the same bytes as by SOPS: ${name}`, async () =>
      assert.deepEqual(...(await decryptions(name, content, ...flags))));

  for (const flags of [[], ['--encrypted-regex=^pass'], ['--encrypted-regex=^pass', '--mac-only-encrypted']])
    it(`has the same values as by SOPS in YAML: ${flags.join(' ') || 'all encrypted'}`, async () => {
      const valuesOf = (text: Buffer) =>
        parseAllDocuments(String(text), { version: '1.1', intAsBigInt: true }).map((one) => one.toJS());
      const [ours, theirs] = await decryptions('values.yaml', yamlFile, ...flags);
      assert.deepEqual(valuesOf(ours), valuesOf(theirs));
    });

  it('is read after git or an editor has changed its line endings or encoding', async () => {
    const encrypted = String(encrypt('app.env', '# the password\nA=secret\n')).replaceAll('\n', '\r\n');
    for (const content of [
      Buffer.from(encrypted),
      Buffer.from(`\uFEFF${encrypted}`),
      Buffer.from(`\uFEFF${encrypted}`, 'utf16le'),
    ]) {
      assert.ok(isEncryptedBySops(content));
      assert.deepEqual(await decryptSops(content, 'app.env', key), {
        content: Buffer.from('# the password\nA=secret\n'),
        secrets: ['secret'],
      });
    }
  });

  it('is refused if it was edited by hand, or is for another key', async () => {
    const encrypted = String(encrypt('app.env', 'A=1\nB=2\n'));
    for (const edited of [encrypted.replace(/^B=.*\n/m, ''), encrypted.replace(/^B=/m, 'C='), `C=3\n${encrypted}`])
      await assert.rejects(decryptSops(Buffer.from(edited), 'app.env', key), /was changed after SOPS had encrypted it/);
    const foreign = sops(['--encrypt', '--age', otherRecipient], 'app.env', 'A=1\n');
    await assert.rejects(decryptSops(foreign, 'app.env', key), new RegExp(`--add-age ${key.recipient}`));
  });

  it('is hidden from viewers and in the history once its values are variables of a service, whatever their names', async () => {
    const cluster = await new GitCluster(1).start();
    try {
      const compose = (web: string) => ({ 'compose.yaml': `services: {web: {image: "web:1", ${web}}}` });
      cluster.tree.commit(compose('environment: [PLAIN=7]'));
      await cluster.shoal(`stack deploy --git ${cluster.url} --watch shop`);
      const recipient = (await cluster.shoal('git inspect --format {{.AgeRecipient}} shop')).trim();
      const encrypted = (text: string) => sops(['--encrypt', '--age', recipient], 'app.env', text);
      for (const word of ['heron', 'flamingo'])
        await cluster.push({
          ...compose('env_file: app.env, environment: [PLAIN=7, "GREETING=hello $WHO"]'),
          'app.env': encrypted(`PIN=7\nLICENCE="grey ${word}"\n`),
          '.env': encrypted(`WHO='white ${word}'\nQUOTED='pink "${word}"'\n`),
        });
      const variables = ['GREETING=hello white flamingo', 'LICENCE=grey flamingo', 'PIN=7', 'PLAIN=7'];
      assert.deepEqual(cluster.containerOf('shop_web')!.Env, variables);

      const viewer = await tokenClient(cluster.api, (await cluster.shoal('token create --role view viewer')).trim());
      const { out } = await cluster.tryShoal('service inspect shop_web', viewer, viewer.host);
      const shown = ['GREETING=********', 'LICENCE=********', 'PIN=********', 'PLAIN=7'];
      assert.deepEqual(JSON.parse(out)[0].Spec.TaskTemplate.ContainerSpec.Env, shown);
      const changes = await cluster.shoal('stack diff --from 2 shop');
      assert.match(changes, /LICENCE/);
      assert.doesNotMatch(out + changes, /heron|flamingo/);

      const settings = [
        'command: [serve, $WHO]',
        'healthcheck: {test: [CMD, check, $WHO]}',
        'labels: {greeting: "hello $WHO", plain: hello}',
        'deploy: {labels: {owner: $WHO}}',
        'logging: {driver: json-file, options: {tag: $WHO}}',
        'post_start: [{command: [greet, $WHO]}]',
        'pre_stop: [{command: [greet, $QUOTED]}]',
      ];
      await cluster.push(compose(settings.join(', ')));
      assert.deepEqual(cluster.containerOf('shop_web')!.Args, ['serve', 'white flamingo']);
      const { Labels, TaskTemplate } = cluster.api.backend.view.byName('Service', 'shop_web')!.Spec!;
      const task = complete('Task', { Spec: TaskTemplate, ServiceLabels: Labels });
      assert.equal(maskOutput('greet: flamingo', secretsInSpec(TaskTemplate!.ContainerSpec)), 'greet: ********');
      for (const out of [
        (await cluster.tryShoal('service inspect shop_web', viewer, viewer.host)).out,
        JSON.stringify(concealTask(task)),
        await cluster.shoal('stack diff --from 3 shop'),
      ]) {
        assert.match(out, /greeting[\s\S]*plain.*hello/);
        assert.doesNotMatch(out, /flamingo/);
      }

      await cluster.shoal('git redeploy --git-role admin shop');
      const nfs = (device: string) => `{driver_opts: {type: nfs, o: addr=nas, device: ":/${device}"}}`;
      const web = '{image: "web:1", volumes: ["old:/old", "new:/new"]}';
      const plainStack = `{services: {web: {image: "web:1", volumes: ["old:/old"]}}, volumes: {old: ${nfs('pelican')}}}`;
      const env = encrypted('SHARE=pelican\n');
      await cluster.push({ 'compose.yaml': plainStack });
      await cluster.push({
        'compose.yaml': `{services: {web: ${web}}, volumes: {old: ${nfs('$SHARE')}, new: ${nfs('$SHARE')}}}`,
        '.env': env,
      });
      const { ContainerSpec } = cluster.api.backend.view.byName('Service', 'shop_web')!.Spec!.TaskTemplate!;
      assert.equal(maskOutput('mount :/pelican failed', secretsInSpec(ContainerSpec)), 'mount ******** failed');
      const assertMasked = async (name: string) => {
        assert.match(await cluster.shoal(`volume inspect ${name}`), /:\/pelican/);
        const { out } = await cluster.tryShoal(`volume inspect ${name}`, viewer, viewer.host);
        assert.match(out, /addr=nas/);
        assert.doesNotMatch(out, /pelican/);
      };
      await assertMasked('shop_old');
      await cluster.shoal('service rm shop_web');
      await assertMasked('shop_new');
    } finally {
      await cluster.stop();
    }
  });

  it('is hidden by its origin: however short, through other files, and from an encrypted Compose file', async () => {
    const cluster = await new GitCluster(1).start();
    try {
      cluster.tree.commit({ 'compose.yaml': 'services: {web: {image: "web:1"}}' });
      await cluster.shoal(`stack deploy --git ${cluster.url} --watch shop`);
      const recipient = (await cluster.shoal('git inspect --format {{.AgeRecipient}} shop')).trim();
      const encrypted = (name: string, text: string, ...flags: string[]) =>
        sops([...flags, '--encrypt', '--age', recipient], name, text);
      const compose = `services:
  web:
    extends: {file: base.yaml, service: base}
    env_file: [plain.env, binary.conf]
    environment: [INLINE=1]
    <<: {stop_signal: SIGINT}
    labels: {code: "x\${N}", same: "1"}
`;
      await cluster.push({
        '.env': encrypted('app.env', 'N=1 # a comment\n'),
        'base.yaml': 'services: {base: {image: "web:1", command: run -n $N}}',
        'plain.env': 'DERIVED=a$N-b\nSAME=1\n',
        'binary.conf': encrypted('binary.conf', 'WHOLE=1\n'),
        'compose.yaml': encrypted('compose.yaml', compose, '--encrypted-regex=^environment$'),
      });
      assert.deepEqual(cluster.containerOf('shop_web')!.Env, ['DERIVED=a1-b', 'INLINE=1', 'SAME=1', 'WHOLE=1']);
      assert.equal(cluster.containerOf('shop_web')!.StopSignal, 'SIGINT');
      const viewer = await tokenClient(cluster.api, (await cluster.shoal('token create --role view viewer')).trim());
      const { out } = await cluster.tryShoal('service inspect shop_web', viewer, viewer.host);
      const { Env, Args, Labels } = JSON.parse(out)[0].Spec.TaskTemplate.ContainerSpec;
      assert.deepEqual(Env, ['DERIVED=********', 'INLINE=********', 'SAME=1', 'WHOLE=********']);
      assert.deepEqual([new Set(Args), Labels.code, Labels.same], [new Set(['********']), '********', '1']);

      cluster.failBuilds();
      const build = '{dockerfile_inline: FROM scratch, args: [N, PLAIN=2]}';
      cluster.tree.commit({ 'compose.yaml': `services: {web: {build: ${build}}}` });
      const { out: log } = await cluster.tryShoal('git redeploy --allow-builds shop');
      assert.match(log, /\{"N":"\*{8}","PLAIN":"2","BUILDKIT_CACHE_MOUNT_NS":"shop"\}/);
    } finally {
      await cluster.stop();
    }
  });

  itInFull('stops a commit that would show a decrypted value to viewers, whatever its name and length', async () => {
    const cluster = await new GitCluster(1).start();
    try {
      const compose = (web: string, more = '') => ({ 'compose.yaml': `{services: {web: {${web}}}, ${more}}` });
      cluster.tree.commit(compose('image: "web:1"'));
      await cluster.shoal(`stack deploy --git ${cluster.url} --watch --git-role admin shop`);
      const recipient = (await cluster.shoal('git inspect --format {{.AgeRecipient}} shop')).trim();
      const variables = `API_TOKEN=flamingo7
ALIAS=flamingo7
TAG=1
WORD=emu
SITE_KEY_unencrypted=public-1
`;
      await cluster.push({ '.env': sops(['--encrypt', '--age', recipient], 'app.env', variables) });
      const deployed = () => cluster.api.backend.view.byName('Service', 'shop_web')!.Spec;
      const before = deployed();
      const route = (labels: string) =>
        `deploy: {labels: {shoal.http.host: login.example.com, shoal.http.port: "80", ${labels}}}`;

      for (const [setting, web, more] of [
        ['in services.web.hostname (ALIAS).', 'hostname: $ALIAS'],
        ['in services.web.user (TAG).', 'user: $TAG'],
        ['in services.web.volumes (API_TOKEN).', 'volumes: ["/data/$API_TOKEN"]'],
        ['in services.web.labels (WORD).', 'labels: [a.$WORD=b]'],
        ['in services.web.deploy.labels.shoal.http.path (API_TOKEN).', route('shoal.http.path: /$API_TOKEN')],
        [
          'in services.web.deploy.labels.shoal.http.routes.no-headers.path (API_TOKEN).',
          route('shoal.http.routes.no-headers.host: b.example.com, shoal.http.routes.no-headers.path: /$API_TOKEN'),
        ],
        ['in networks.default.labels.of (API_TOKEN).', 'init: true', 'networks: {default: {labels: {of: $API_TOKEN}}}'],
        ['in a setting that cannot be masked.', 'scale: $TAG'],
        ['in a setting that cannot be masked.', 'mem_limit: $WORD'],
      ]) {
        await cluster.push(compose(`image: "web:1", ${web}`, more));
        const said = JSON.stringify((await cluster.runs())[0]) + (await cluster.tryShoal('git logs shop')).out;
        assert.ok(said.includes(`viewers could read a decrypted value ${setting}`), said);
        assert.doesNotMatch(said, /flamingo|emu/);
        assert.deepEqual(deployed(), before);
      }

      const plugin = 'traefik.http.middlewares.sso.plugin.oidc.client: $API_TOKEN';
      await cluster.push(
        compose(`image: "web:1", hostname: $SITE_KEY_unencrypted, environment: [T=$API_TOKEN], ${route(plugin)}`),
      );
      assert.deepEqual(cluster.containerOf('shop_web')!.Env, ['T=flamingo7']);
      const viewer = await tokenClient(cluster.api, (await cluster.shoal('token create --role view viewer')).trim());
      for (const command of ['service inspect shop_web', 'status', 'git logs shop', 'stack history shop']) {
        const { out, err } = await cluster.tryShoal(command, viewer, viewer.host);
        assert.match(out, /shop|web|1 of 1 are up/, err);
        assert.doesNotMatch(out + err, /flamingo/);
      }

      for (const [text, token] of [
        ['API_TOKEN=heron7\nTAG=1\n', 'heron7'],
        ['', 'flamingo7'],
      ]) {
        await cluster.shoal('git redeploy --env-file stored.env shop', { files: { 'stored.env': text! } });
        assert.deepEqual(cluster.containerOf('shop_web')!.Env, [`T=${token}`]);
        assert.equal(
          /override these of the encrypted .env: API_TOKEN\./.test(await cluster.shoal('git logs shop')),
          text !== '',
        );
      }
    } finally {
      await cluster.stop();
    }
  });
});
