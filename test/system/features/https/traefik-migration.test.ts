import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { parseDNSCredentials } from '../../../../src/features/https/acme/dns-credentials.js';
import { labelsOfResolver } from '../../../../src/features/https/acme/labels.js';
import { servedCertificates } from '../../../../src/features/https/certificates/served.js';
import { settingsByRole } from '../../../../src/features/https/publishing/settings.js';
import { traefikFileProblems } from '../../../../src/features/https/status/traefik-problems.js';
import { updateIfUnchanged } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import { buyCertificate, rootPEM, withServer } from '../../../helpers/https/bought-certificates.js';
import { userLine } from '../../../helpers/https/traefik/corpus.js';
import {
  LabelledCluster,
  site,
  specOfLabelled,
  traefikService,
} from '../../../helpers/https/traefik/labelled-cluster.js';
import { argumentsIn } from '../../../helpers/suggested-commands.js';
import { archiveOf } from '../../../helpers/tar-archives.js';

const staticFile = `
[entryPoints.web]
address = ":80"
[entryPoints.websecure]
address = ":443"
http.tls.certResolver = "Main"
forwardedHeaders.trustedIPs = ["192.0.2.0/24"]
proxyProtocol.trustedIPs = ["198.51.100.7"]
[providers.swarm]
[providers.file]
directory = "/etc/traefik/conf"
[certificatesResolvers.Main.acme]
email = "ada@example.com"
storage = "/etc/traefik/acme.json"
caServer = "https://ca.test/directory"
caCertificates = ["/etc/traefik/root.pem"]
eab = { kid = "kid", hmacEncoded = "hiddenHMAC" }
dnsChallenge = { provider = "cloudflare", delayBeforeCheck = 30, resolvers = ["192.0.2.53:53"] }
`;
const guard = (definition: string) => `http:\n  middlewares:\n    guard: ${definition}\n`;
const allowOffice = guard(`{ipAllowList: {sourceRange: ['{{ env "OFFICE" }}']}}`);
const Env = [
  'OFFICE=203.0.113.0/24',
  'CF_DNS_API_TOKEN_FILE=/etc/traefik/token',
  'CF_ZONE_API_TOKEN=hidden$1',
  'TZ=UTC',
];
const Mounts = [{ Type: 'bind', Source: '/srv/edge', Target: '/etc/traefik' }];
const mounting = { ...traefikService(), args: [], container: { Env, Mounts } };
const siteAt = (name: string, ...lines: string[]) =>
  site(name, `.rule=Host(\`${name}.example.com\`)`, '.entrypoints=websecure', ...lines);

const ordered = await buyCertificate(['shop.example.com', 'blog.example.com']);
const bought = await buyCertificate(['bank.example.com']);
const usualFiles = {
  'traefik.toml': staticFile,
  'conf/guard.yml': guard('{basicAuth: {usersFile: /etc/traefik/users}}'),
  'conf/more/tls.toml': '[[tls.certificates]]\ncertFile = "/etc/traefik/bank.crt"\nkeyFile = "/etc/traefik/bank.key"',
  'conf/second.yml': guard('{headers: {frameDeny: true}}'),
  'conf/README': '{{',
  'acme.json': JSON.stringify({
    Main: { Certificates: [{ certificate: btoa(ordered.leafPEM), key: btoa(ordered.keyPEM) }] },
  }),
  'bank.crt': bought.leafPEM,
  'bank.key': bought.keyPEM,
  'root.pem': rootPEM,
  users: `${userLine}\r\n`,
  token: 'hiddenToken',
};

describe("the migration of Traefik's configuration", () => {
  let cluster: LabelledCluster;
  let folder: string;
  beforeEach(async () => {
    cluster = await new LabelledCluster().start();
    folder = mkdtempSync(join(tmpdir(), 'shoal-traefik-'));
    write(usualFiles);
    await cluster.put(mounting, siteAt('shop', '.middlewares=guard@file'), siteAt('bank'));
  });
  afterEach(async () => {
    rmSync(folder, { recursive: true });
    await cluster.api.stop();
  });

  function write(files: Record<string, string | Buffer>): void {
    for (const [name, content] of Object.entries(files)) {
      mkdirSync(dirname(join(folder, 'edge', name)), { recursive: true });
      writeFileSync(join(folder, 'edge', name), content);
    }
  }
  const giving = (name: string) =>
    `swarm update --http-labels traefik --http-traefik-file ${join(folder, 'edge', name)}`;
  const give = (name = '', flags = '') => cluster.shoal(`${giving(name)} ${flags}`.trim(), { folder });
  const labels = () => cluster.view.cluster()!.Spec!.Labels;
  const secretNames = () => [...cluster.view.list('Secret')].map(({ Spec }) => Spec!.Name);
  const secret = (name: string) => Buffer.from(cluster.view.byName('Secret', name)!.Spec!.Data);
  const served = (host: string) => servedCertificates(cluster.view).find(({ ID }) => ID === host)?.KeyPEM;

  /** A task of Traefik that has these files in /etc/traefik, and whose HTTPS is at a port of the loopback. */
  async function runTraefik(files: Record<string, string>, port: number): Promise<void> {
    await cluster.put({ ...mounting, ports: [[port, 443]] });
    await cluster.shoal('swarm update --http-traefik-entrypoints websecure=443');
    cluster.api.backend
      .addNode({ ID: 'edge', Spec: { Role: 'worker' }, Status: { Addr: '127.0.0.1' } }, 'edge')
      .addTask({
        ID: 'task',
        NodeID: 'edge',
        ServiceID: cluster.view.byName('Service', 'traefik')!.ID,
        DesiredState: 'running',
        Status: { State: 'running', ContainerStatus: { ContainerID: 'container' } },
      });
    (await cluster.api.addEngine('edge')).handle = async ({ url }, response) => {
      const path = new URL(url!, 'http://engine').searchParams.get('path')?.replace('/etc/traefik/', '');
      if (path === undefined) return void response.end(JSON.stringify({ Path: 'traefik', Config: { Env } }));
      const found = Object.entries(files).filter(([name]) => `${name}/`.startsWith(`${path}/`));
      const entries = found.map(([name, content]) => ({ name: basename(path) + name.slice(path.length), content }));
      response.writeHead(found.length > 0 ? 200 : 404).end(await archiveOf(...entries));
    };
  }
  const withTraefik = (files: Record<string, string>, test: () => Promise<void>) =>
    withServer({ ChainPEM: ordered.leafPEM, KeyPEM: ordered.keyPEM }, (port) => runTraefik(files, port).then(test));

  it('serves no route with a middleware whose name two files spell differently', () =>
    withTraefik({ ...usualFiles, 'conf/a.yml': guard('{compress: {}}').replace('guard', 'Guard') }, async () => {
      await cluster.shoal('swarm update --http-labels traefik');
      assert.match(cluster.view.cluster()!.Traefik!.UnreadFiles.join(), /guard differs only in case from Guard/);
      assert.match(cluster.routes.shop!.Refusal, /guard@file/);
    }));

  it("shows an entry point's redirect, and warns of a service that Traefik did not serve", async () => {
    write({ 'traefik.toml': staticFile.replace('":80"', '":80"\nhttp.redirections.entryPoint.to = "websecure"') });
    await cluster.shoal('service create -d --name bare -l traefik.http.routers.bare.rule=Host(`bare.test`) web:1');
    const printed = await give('', '--dry-run');
    assert.match(printed, /http:\/\/bare.test => redirect to https\n/);
    assert.deepEqual(printed.match(/\w+ has no port label/g), ['bare has no port label']);
  });

  it('lists routes as waiting until Traefik has left, and says why it cannot come back', async () => {
    await give();
    assert.match(await cluster.shoal('route ls'), /shop.example.com .*Waiting.*still publishes port 443/);
    await cluster.shoal('service rm traefik');
    assert.doesNotMatch(await cluster.shoal('route ls'), /Waiting/);
    await assert.rejects(cluster.put(mounting), /remove this service from its stack file/);
  });

  it('names the resolver whose settings a failed renewal needs', async () => {
    await give();
    const failed = { ...cluster.view.get('HttpCertificate', 'acme/shop.example.com')!, Err: 'refused' };
    cluster.api.backend.commit({ Operations: [updateIfUnchanged('HttpCertificate', failed)] });
    assert.match((await cluster.api.call('GET', '/shoal/status')).text, /add --acme-resolver main to/);
  });

  it("takes Traefik's extra hosts only on an admin's command", async () => {
    await give();
    await cluster.put({ ...mounting, container: { Env, Mounts, Hosts: ['192.0.2.9 nas.lan'] } });
    assert.deepEqual(cluster.view.cluster()!.Traefik!.ExtraHosts, []);
    await give();
    assert.deepEqual(cluster.view.cluster()!.Traefik!.ExtraHosts, ['192.0.2.9 nas.lan']);
  });

  it('takes over middlewares, certificates, resolvers and trusted proxies, and keeps them without Traefik', async () => {
    await give();
    await cluster.put({ ...mounting, ports: [] });
    await cluster.shoal('service rm traefik');
    assert.deepEqual(
      cluster.routes.shop!.Steps.map(({ Passwords }) => Passwords?.Users),
      [[userLine]],
    );
    assert.deepEqual(['shop.example.com', 'bank.example.com'].map(served), [ordered.keyPEM, bought.keyPEM]);
    assert.equal(labels()['shoal.http.trusted-proxies'], '192.0.2.0/24,198.51.100.7');
    assert.deepEqual(labelsOfResolver(labels(), 'main'), {
      'shoal.acme.directory': 'https://ca.test/directory',
      'shoal.acme.email': 'ada@example.com',
      'shoal.acme.secret': 'traefik-acme-main',
      'shoal.acme.challenge': 'dns-01',
      'shoal.acme.dns-provider': 'cloudflare',
      'shoal.acme.dns-credentials': 'traefik-dns',
      'shoal.acme.dns-servers': '192.0.2.53:53',
      'shoal.acme.dns-delay': '30s',
    });
    assert.equal(String(secret('traefik-acme-main')), `${rootPEM}\nEAB_KID=kid\nEAB_HMAC_KEY=hiddenHMAC\n`);
    assert.deepEqual(parseDNSCredentials(secret('traefik-dns')), {
      OFFICE: '203.0.113.0/24',
      CF_DNS_API_TOKEN_FILE: '/run/secrets/traefik-dns-cf-dns-api-token-file',
      CF_ZONE_API_TOKEN: 'hidden$1',
    });
    assert.equal(String(secret('traefik-dns-cf-dns-api-token-file')), 'hiddenToken');
    for (const name of secretNames()) assert.match((await cluster.tryShoal(`secret rm ${name}`)).err, /in use/);
  });

  it("stores nothing in a dry run, shows no credential, and hides its secrets from the token of Traefik's stack", async () => {
    const { index } = cluster.view;
    const printed = await give('', '--dry-run');
    assert.equal(cluster.view.index, index);
    assert.match(
      printed,
      /shop.example.com: from Test intermediate, .*presents: unknown; renewal: DNS-01 \(cloudflare\) at ca.test/,
    );
    assert.match(printed, /Warning: bank.example.com: its certificate is a copy of a file/);
    assert.match(printed, /neither served nor renewed: blog.example.com$/m);
    assert.doesNotMatch(printed + (await give()) + JSON.stringify(cluster.view.cluster()), /hidden|PRIVATE KEY/);
    const { body } = await cluster.api.call('POST', '/shoal/tokens/create', {
      Name: 'ci',
      Role: 'operate',
      Stack: 'edge',
    });
    const listed = await cluster.api.call('GET', '/secrets', undefined, { Authorization: `Bearer ${body.Token}` });
    assert.deepEqual(listed.body, []);
  });

  it('reads the running task, and compares certificates with those that it presents', () =>
    withTraefik(usualFiles, async () => {
      const printed = await cluster.shoal('swarm update --http-labels traefik --dry-run');
      assert.match(printed, /certificate shop.example.com: .*Traefik presents: the same/);
      assert.match(printed, /certificate bank.example.com: .*Traefik presents: one for other names/);
      assert.doesNotMatch(printed, /Warning: shop|not read|responds with 503/);
    }));

  it('warns of each host that gets a less trusted certificate than Traefik presents', () =>
    withTraefik({ ...usualFiles, 'acme.json': '{' }, async () => {
      await cluster.put(siteAt('blog', '.tls=true'));
      const printed = await cluster.switchOn();
      assert.match(printed, /^resolver main: its certificates are not imported: .*acme.json: it is not JSON/m);
      assert.match(printed, /^shop.example.com: clients get no trusted certificate until/m);
      assert.match(
        printed,
        /^blog.example.com: clients may not trust .*private CA, and is now from Test intermediate/m,
      );
    }));

  it('closes the routes that an unread file might guard, and reports the file until it is given', () =>
    withTraefik({ ...usualFiles, 'conf/guard.yml': `# {{ uuidv4 }}\n${allowOffice}` }, async () => {
      await cluster.switchOn();
      assert.match(cluster.routes.shop!.Refusal, /guard@file/);
      const printed = await cluster.shoal(argumentsIn(traefikFileProblems(cluster.view)[0]!.Command!).join(' '));
      assert.match(printed, /not read.*conf\/guard.yml: .*"uuidv4" not defined/);
      await cluster.shoal('service rm traefik');
      await give('conf/guard.yml', `--http-traefik-file ${folder}/edge/users`);
      assert.deepEqual([cluster.routes.shop!.Refusal, traefikFileProblems(cluster.view)], ['', []]);
    }));

  it('asks to read the files again when Traefik has been started since', async () => {
    await give();
    await withTraefik({ ...usualFiles, 'conf/guard.yml': allowOffice }, async () => {
      await cluster.shoal(argumentsIn(traefikFileProblems(cluster.view)[0]!.Command!).join(' '));
      assert.ok(cluster.routes.shop!.Steps[0]!.AllowedSources);
      assert.deepEqual(traefikFileProblems(cluster.view), []);
    });
  });

  it('replaces single files and whole directories when Traefik is gone, and leaves no old secret', async () => {
    await give();
    await cluster.shoal('service rm traefik');
    const count = secretNames().length;
    const renewed = await buyCertificate(['bank.example.com']);
    write({ 'conf/guard.yml': allowOffice, 'bank.crt': renewed.leafPEM, 'bank.key': renewed.keyPEM, token: 'new' });
    await give('conf/guard.yml');
    assert.deepEqual(cluster.routes.shop!.Steps[0]!.AllowedSources!.Subnets, ['203.0.113.0/24']);
    await give('bank.crt', `--http-traefik-file ${folder}/edge/bank.key --http-traefik-file ${folder}/edge/token`);
    assert.deepEqual([served('bank.example.com'), secretNames().length], [renewed.keyPEM, count]);
    rmSync(join(folder, 'edge/conf/guard.yml'));
    await give('conf');
    assert.ok(cluster.routes.shop!.Steps[0]!.Headers);
  });

  it('refuses a file that is wrong, unused or too large, or that would take a served site down', async () => {
    await give();
    await cluster.shoal('service rm traefik');
    const { index } = cluster.view;
    for (const [name, content, refusal] of [
      ['conf/guard.yml', 'http:\n  a: hidden: b', /guard.yml: it is not valid YAML \(line 2\)/],
      ['conf/guard.yml', Buffer.from('hidden: \xe9\n', 'latin1'), /save it as UTF-8/],
      ['conf/guard.yml', guard('{basicAut: {}}'), /nothing was changed.*take shop.example.com down/],
      ['conf/guard.yml', '#'.repeat(600_000), /may have 512 KiB/],
      ['conf/guard.yml', '#'.repeat(3_000_000), /2.5 MiB in all/],
      [
        'conf/more/tls.toml',
        '[[tls.certificates]]\ncertFile = "/new.pem"',
        /nothing was changed.*new.pem was not found/,
      ],
      ['bank.key', ordered.keyPEM, /key does not belong/],
      ['users', 'ada:hidden', /line 1 is not USER:HASH/],
      ['traefik.toml', '[http]', /not a static configuration/],
      ['other.yml', allowOffice, /does not refer to that name/],
    ] as const) {
      write({ [name]: content });
      const { err } = await cluster.tryShoal(giving(name), { folder });
      assert.match(err, refusal);
      assert.doesNotMatch(err, /hidden/);
    }
    assert.match((await cluster.tryShoal(giving('absent'))).err, /absent: no such file/);
    assert.equal(cluster.view.index, index);
    await give('other.yml:/etc/traefik/conf/first.yml');
    assert.ok(cluster.routes.shop!.Steps[0]!.AllowedSources);
  });

  it("keeps the owner's settings and says so, while the others follow Traefik's", async () => {
    assert.match(
      await give('', '--http-trusted-proxies 10.1.0.0/16'),
      /trusted-proxies keeps your setting \(10.1.0.0\/16\); Traefik's would be 192/,
    );
    write({ 'traefik.toml': staticFile.replace('ada@', 'bob@').replace(/dnsChallenge.*/, 'tlsChallenge = {}') });
    await give();
    const resolver = labelsOfResolver(labels(), 'main');
    assert.deepEqual(
      [
        labels()['shoal.http.trusted-proxies'],
        ...['email', 'challenge', 'dns-provider'].map((key) => resolver[`shoal.acme.${key}`]),
      ],
      ['10.1.0.0/16', 'bob@example.com', 'tls-alpn-01', undefined],
    );
  });

  it('warns of a resolver that cannot renew here', async () => {
    write({ 'traefik.toml': staticFile.replace('cloudflare', 'manual') });
    assert.match(await give(), /shop.example.com: its certificate is renewed only if.*not imported: .*not manual/s);
  });

  it('prefers the challenge that Traefik prefers, and keeps DNS-01 for wildcards', async () => {
    await cluster.put(siteAt('any', '.tls.certresolver=Main', '.tls.domains[0].main=*.example.org'));
    for (const [line, challenge] of [
      ['httpChallenge.entryPoint = "web"', 'HTTP-01'],
      ['tlsChallenge = {}', 'TLS-ALPN-01'],
    ]) {
      write({ 'traefik.toml': staticFile + line });
      const printed = await give('', '--dry-run');
      assert.match(printed, new RegExp(`certificate shop.example.com: .*renewal: ${challenge}`));
      assert.match(printed, /certificate \*.example.org: .*renewal: DNS-01 \(cloudflare\)/);
    }
  });

  it('does not renew at a staging CA because of a certificate that a trial has left', async () => {
    const trial = await buyCertificate(['blog.example.com'], { issuerName: 'CN=(STAGING) Pseudo Plum E5' });
    const staging = { Certificates: [{ certificate: btoa(trial.leafPEM), key: btoa(trial.keyPEM) }] };
    write({
      'traefik.toml': `${staticFile}[certificatesResolvers.staging.acme]\nstorage = "/etc/traefik/acme.json"`,
      'acme.json': JSON.stringify({ ...JSON.parse(usualFiles['acme.json']), staging }),
    });
    await cluster.put(siteAt('blog', '.tls=true'));
    assert.match(await give('', '--dry-run'), /certificate blog.example.com: .*resolver main/);
  });

  it('warns of a router that names another resolver than the one that renews its certificate', async () => {
    await cluster.put(siteAt('blog', '.tls.certresolver=mian'));
    assert.match(await give(), /blog.example.com: Traefik renews its certificate with the resolver main/);
  });

  it("warns of a CA or name server that only Traefik's container resolves", async () => {
    const container = { Mounts, Env: ['RFC2136_NAMESERVER=bind:53'], Hosts: ['192.0.2.9 ca.test'] };
    await cluster.put({ ...mounting, container });
    write({ 'traefik.toml': staticFile.replace('"192.0.2.53:53"', '$&, "unbound"') });
    assert.deepEqual((await give()).match(/\S+(?= seems to name a host)/g), [
      'caServer',
      'unbound',
      'RFC2136_NAMESERVER',
    ]);
  });

  it('takes over AWS credentials that no variable names', async () => {
    await give('', `--http-traefik-file ${folder}/edge/token:/root/.aws/credentials`);
    const [, name] = /AWS_SHARED_CREDENTIALS_FILE="\/run\/secrets\/(.*)"/.exec(String(secret('traefik-dns')))!;
    assert.equal(String(secret(name!)), 'hiddenToken');
  });

  it('never trusts all clients as proxies, and takes PROXY headers only from those of its own list', async () => {
    write({ 'traefik.toml': staticFile.replace('"192.0.2.0/24"', '"0.0.0.0/0", "::/0"') });
    assert.match(await give(), /0.0.0.0\/0 is not imported/);
    assert.equal(labels()['shoal.http.trusted-proxies'], '198.51.100.7');
    const senders = () => settingsByRole(cluster.view).forward.ProxyProtocol?.Subnets;
    assert.deepEqual(senders(), ['198.51.100.7']);
    write({ 'traefik.toml': staticFile.replace(/proxyProtocol.*/, '') });
    await give();
    assert.deepEqual(senders(), []);
  });

  it("leaves the PROXY protocol to the owner's own trusted proxies, and says what those can do", async () => {
    await cluster.shoal('swarm update --http-trusted-proxies 10.0.0.0/8');
    assert.match(await give(), /can state that address by the PROXY protocol/);
    assert.equal(labels()['shoal.http.proxy-protocol'], undefined);
  });

  it('keeps a guard whose argument has a single hyphen, and warns of a start script', async () => {
    const args = [
      '--entrypoints.websecure.http.tls',
      '--providers.file.filename=/second.yml',
      '-entrypoints.websecure.http.middlewares=guard@file',
    ];
    await cluster.put({ ...traefikService(args), container: { Command: ['/start.sh'] } });
    assert.match(await give('conf/second.yml'), /a script starts Traefik: any options/);
    assert.equal(cluster.routes.bank!.Steps.length, 1);
  });

  it('takes no setting from a Traefik that had no public port', async () => {
    await cluster.put({ ...mounting, ports: [] });
    assert.match(await give(), /resolvers and trusted proxies are not imported/);
    assert.doesNotMatch(Object.keys(labels()).join(), /acme|trusted/);
  });

  it('works from files alone, and names a directory that is missing among them', async () => {
    await cluster.shoal('service rm traefik');
    assert.match(await give('traefik.toml'), /not read.*\/etc\/traefik\/conf.*variables are not known/s);
    await give('.:/etc/traefik');
    assert.deepEqual([cluster.routes.shop!.Refusal, served('shop.example.com')], ['', ordered.keyPEM]);
  });

  it('reads a usersFile with a comment in Latin-1', async () => {
    writeFileSync(join(folder, 'edge', 'users'), `# Büro\n${userLine}\n`, 'latin1');
    await give();
    assert.deepEqual(cluster.routes.shop!.Steps[0]?.Passwords?.Users, [userLine]);
  });

  it("lets no stack's labels read a file, or make the command fail", async () => {
    await cluster.put(siteAt('other', '.middlewares=own', 'middlewares.own.basicauth.usersfile=/etc/traefik/token'));
    assert.match(await give(), /a usersFile was not read/);
    assert.notEqual(cluster.routes.other!.Refusal, '');
    assert.doesNotMatch(JSON.stringify(cluster.routes), /hidden/);
  });

  it('adds files to a record that has none', async () => {
    await cluster.api.stop();
    cluster = await new LabelledCluster().start();
    await cluster.put(siteAt('shop', '.middlewares=guard@file'), siteAt('bank'));
    await cluster.put(traefikService(['--entrypoints.websecure.http.tls', '--providers.file.filename=/second.yml']));
    cluster.switchOnWithoutFiles();
    await cluster.shoal('service rm traefik');
    const before = cluster.routes.bank;
    await cluster.switchOn();
    assert.deepEqual([cluster.routes.bank, secretNames()], [before, []]);
    await give('conf/second.yml');
    assert.deepEqual([cluster.routes.bank!.Refusal, cluster.routes.shop!.Refusal], ['', '']);
  });

  it("keeps a guard that was added to Traefik's arguments after its files were read", async () => {
    const args = ['--entrypoints.websecure.http.tls', '--providers.file.filename=/second.yml'];
    await cluster.put(traefikService(args));
    await give('conf/second.yml');
    await cluster.put(traefikService([...args, '--entrypoints.websecure.http.middlewares=guard@file']));
    await cluster.shoal('service rm traefik');
    await give('conf/second.yml');
    assert.equal(cluster.routes.bank!.Steps.length, 1);
  });

  it('lists what else goes away with the service', async () => {
    await cluster.shoal('service rm traefik');
    await cluster.shoal('network create -d overlay public');
    const spec = specOfLabelled({
      ...mounting,
      ports: [
        [443, 443],
        [5432, 5432],
      ],
    });
    await cluster.api.call('POST', '/services/create', { ...spec, Networks: [{ Target: 'public', Aliases: ['sso'] }] });
    const sections = [
      'api',
      'ping',
      'accessLog',
      'tracing',
      'metrics.prometheus',
      'providers.redis',
      'experimental.plugins.geo',
    ];
    write({
      'traefik.toml': staticFile + sections.map((name) => `[${name}]\n`).join(''),
      'conf/db.toml': '[tcp.routers.db]',
    });
    const printed = await give();
    for (const lost of [
      'dashboard',
      '/ping',
      'tracing',
      'acme.json is no longer updated',
      'metrics',
      'provider redis',
      'plug-in geo',
      'TCP router db',
      '5432/tcp',
      '(traefik,sso)',
    ])
      assert.ok(printed.includes(lost), lost);
    assert.match(await cluster.shoal(argumentsIn(printed, 'route').join(' ')), /shop.example.com/);
    await cluster.shoal(argumentsIn(printed, 'swarm update --http-access-log').join(' '));
    assert.equal(labels()['shoal.http.access-log'], 'on');
  });
});
