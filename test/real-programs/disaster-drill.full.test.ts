// Follows docs/guide/backup.md and disaster-recovery.md. `-g "by one command"` runs the drill alone, and prints its commands, rows and times.
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { run } from '../../src/lab/run.js';
import { newKey } from '../../src/model/certificates/pem.js';
import { privateRoot } from '../../src/model/certificates/private-authority.js';
import { systemRandom } from '../../src/model/random.js';
import { splitWords } from '../../src/model/shell-words.js';
import { pebbleEnvironment, writePebbleConfig } from '../helpers/acme/pebble.js';
import { eventually } from '../helpers/eventually.js';
import { dockerOutput, formCluster, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import { useBackupServers } from '../helpers/real-programs/backup-servers.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { useProgram } from '../helpers/real-programs/programs.js';
import { nodesReady } from '../helpers/service.js';

const rows = { postgresql: 200_000, sqlite: 50_000 };
const [acmePort, receiverPort] = [14000, 9000];

const stackFile = `
services:
  db:
    image: postgres:18
    environment: { POSTGRES_PASSWORD_FILE: /run/secrets/db }
    secrets: [db]
    volumes: ["data:/var/lib/postgresql"]
    deploy:
      placement: { constraints: [node.labels.disk == ssd] }
  notes:
    image: sqlite:3
    command: [sh, -c, "ls /data >/tmp/at-start; exec sleep 9999"]
    stop_grace_period: 1s
    volumes: ["/srv/notes:/data"]
    deploy:
      labels: { shoal.volume.directories: /srv/notes }
      placement: { constraints: [node.hostname == node3] }
  web:
    image: shoal/web:1
    deploy:
      labels: { shoal.http.host: shop.test, shoal.http.port: "80", shoal.http.certificate: acme }
volumes: { data: {} }
secrets: { db: { file: ./db } }
`;

describe('a cluster with one backup setting', function () {
  this.timeout(600_000);
  const restic = join(useProgram('restic'), 'bin/restic');
  const servers = useBackupServers(() => lab());
  const lab = useTestLab(5);
  const { at } = servers;
  const node = (number: number) => lab().hosts[number - 1] as Host;
  const type = (host: Host, line: string) => shoalOutput(host, ...splitWords(line));
  const onClient = (...words: string[]) => {
    const [program = '', ...args] = [...lab().clientPrefix(), ...words];
    return run(program, args);
  };
  const curl = (line: string) => onClient('curl', '-sSf', '--noproxy', '*', '-m', '10', ...line.split(' '));
  let s3: Awaited<ReturnType<typeof servers.s3>>;
  let acmeLog: () => string;
  const restore = () =>
    `swarm restore --repository ${s3.location} --password-file ${at('password')} --credentials-file ${at('keys')} --passphrase-file ${at('passphrase')}`;

  async function sh(host: Host, script: string): Promise<string> {
    const { code, stdout, stderr } = await host.exec(['sh', '-ec', script]);
    assert.equal(code, 0, stderr);
    return stdout;
  }

  /** Hosts of a lab share the machine's files. */
  const mountOwnDisk = (host: Host) => sh(host, `mkdir -p ${at(host.name)}; mount --bind ${at(host.name)} /srv`);

  /** The images stay, as there is no registry. */
  async function wipe(host: Host): Promise<void> {
    await host.crash();
    const { stateDirectory, dataDirectory } = lab().layout.host(host.index);
    for (const path of [stateDirectory, `${dataDirectory}/volumes`, `${dataDirectory}/containers`, at(host.name)])
      rmSync(path, { recursive: true, force: true });
  }

  async function inside(manager: Host, service: string, ...command: string[]): Promise<string> {
    const task = await dockerOutput(manager, 'service', 'ps', '-q', '--filter=desired-state=running', service);
    const container = await dockerOutput(
      manager,
      'inspect',
      '--type=task',
      '--format={{.Status.ContainerStatus.ContainerID}}',
      task,
    );
    return dockerOutput(manager, 'exec', container, ...command);
  }
  const postgresql = (manager: Host, query: string) =>
    inside(manager, 'shop_db', 'psql', '-U', 'postgres', '-XAtc', query);
  const sqlite = (manager: Host, query: string) => inside(manager, 'shop_notes', 'sqlite3', '/data/notes.db', query);
  const succeeds = (attempt: () => Promise<unknown>) => eventually(() => attempt().then(() => undefined));
  const servesHTTPS = ({ address }: Host) =>
    succeeds(() => curl(`--cacert ${at('issuer')} --resolve shop.test:443:${address} https://shop.test/`));
  const allRespond = (manager: Host) =>
    Promise.all([
      succeeds(() => postgresql(manager, 'select 1')),
      succeeds(() => sqlite(manager, 'select 1')),
      servesHTTPS(manager),
    ]);
  const countRows = async (manager: Host) => ({
    postgresql: Number(await postgresql(manager, 'select count(*) from orders')),
    sqlite: Number(await sqlite(manager, 'select count(*) from notes')),
  });

  async function startCertificateAuthority(): Promise<void> {
    const { clientAddress, gatewayAddress, bridgeNamespace } = lab().layout;
    const key = newKey();
    writeFileSync(at('acme'), privateRoot(key, Date.now(), systemRandom));
    mkdirSync(at('pebble'));
    const [listenAddress, managementListenAddress] = [acmePort, 15000].map((port) => `${clientAddress}:${port}`);
    const config = writePebbleConfig(at('pebble'), key, clientAddress, {
      listenAddress,
      managementListenAddress,
      httpPort: 80,
    });
    const variables = Object.entries(pebbleEnvironment).map((pair) => pair.join('='));
    const names = `pebble-challtestsrv -dns01=${gatewayAddress}:53 -defaultIPv4=${node(1).address} -defaultIPv6= -http01= -https01= -tlsalpn01= -management=127.0.0.1:8055`;
    await servers.serve(['ip', 'netns', 'exec', bridgeNamespace, ...names.split(' ')], 'Starting');
    acmeLog = await servers.serve(
      ['env', ...variables, 'pebble', '-config', config, '-dnsserver', `${gatewayAddress}:53`],
      'Listening on',
    );
    await succeeds(() => curl(`--cacert ${at('acme')} -o ${at('issuer')} https://${managementListenAddress}/roots/0`));
  }

  before(async () => {
    const { hosts, layout } = lab();
    [s3] = await Promise.all([
      servers.s3(),
      startCertificateAuthority(),
      loadImage(hosts, 'restic/restic:0.18.1'),
      loadImage([2, 4].map(node), 'postgres:18'),
      loadImage([3, 4, 5].map(node), 'sqlite:3'),
      ...hosts.map(mountOwnDisk),
    ]);
    await formCluster(Object.create(lab(), { hosts: { value: hosts.slice(0, 3) } }), 1);
    await nodesReady(node(1), 3);
    const files = {
      password: 'for-restic\n',
      passphrase: 'for-managers\n',
      keys: s3.credentials,
      db: 'any',
      'shop.yml': stackFile,
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(at(name), text);
    for (const name of ['password', 'passphrase', 'keys', 'acme'])
      await type(node(1), `secret create ${name} ${at(name)}`);
    await sh(node(3), 'mkdir /srv/notes /srv/uploads');
    await sh(node(3), `docker -H unix://${node(3).engineSocket} tag shoal/web:1 built-here:1`);
    const create = 'service create -d --no-resolve-image --constraint node.hostname==node3 --name';
    for (const line of [
      `swarm update --acme-directory https://${layout.clientAddress}:${acmePort}/dir --acme-secret acme`,
      `notify add chat --format webhook --url http://${layout.clientAddress}:${receiverPort}/`,
      'node update --label-add disk=ssd node2',
      `stack deploy -d -c ${at('shop.yml')} shop`,
      `${create} cache --volume-backup off --mount source=cache,target=/data shoal/web:1`,
      `${create} dumped --volume-backup cluster --volume-backup-command "echo rows" --mount source=dumped,target=/data shoal/web:1`,
      `${create} uploads --volume-backup-exclude /data --mount type=bind,source=/srv/uploads,target=/data shoal/web:1`,
      `${create} built built-here:1`,
    ])
      await type(node(1), line);
    await allRespond(node(1));
    for (const name of ['cache', 'dumped']) await succeeds(() => inside(node(1), name, 'true'));
    await postgresql(
      node(1),
      `create table orders as select n, md5(n::text) from generate_series(1, ${rows.postgresql}) n`,
    );
    await sqlite(node(1), `create table notes as select value from generate_series(1, ${rows.sqlite})`);
    const secrets = '--backup-password password --backup-credentials keys --backup-passphrase passphrase';
    await type(
      node(1),
      `swarm update --backup "0 3 29 2 *" --backup-keep daily=7,weekly=4 --backup-repository ${s3.location} ${secrets}`,
    );
    await type(node(1), 'swarm backup');
  });

  it('names the mistake in a restore, and takes files that Windows has saved', async () => {
    const plan = (line: string) => shoal(node(4), ...splitWords(line));
    for (const [line, expected] of [
      [restore().replace(at('password'), at('db')), /the password is wrong/],
      [restore().replace(/ --passphrase-file.*/, ''), /no passphrase was given.*--passphrase-file/],
      [restore().replace(s3.location, `${s3.location}-typo`), /there is no repository at/],
      [restore().replace(/--credentials-file \S+/, ''), /needs --credentials-file/],
    ] as const)
      assert.match((await plan(line)).stderr, expected);
    for (const name of ['password', 'passphrase', 'keys'])
      writeFileSync(at(`${name}.txt`), `\ufeff${readFileSync(at(name))}`.replace(/\r?\n/g, '\r\n'), 'utf16le');
    const { stdout, stderr } = await plan(`${restore().replace(/-file \S+/g, '$&.txt')} --dry-run`);
    assert.match(stdout, /shop_db +shop_data +node2 +node4 +[\da-f]{8}, .* ago/, stderr);
    assert.match(stdout, /^built-here:1 +[\da-f]{8}, /m, stderr);
    assert.doesNotMatch(stderr, /the image/);
    assert.match(await type(node(4), 'info'), /Swarm: inactive/);
  });

  it('is rehearsed without a packet to its nodes, CA or receivers, and without a write to its repository', async () => {
    const spare = node(4);
    const watched = [
      ...[1, 2, 3].map((number) => `-d ${node(number).address}`),
      ...[acmePort, receiverPort].map((port) => `-p tcp --dport ${port}`),
    ];
    const repository = `-p tcp --dport ${new URL(s3.location.slice(3)).port}`; // shows that packets are counted
    await sh(spare, [...watched, repository].map((match) => `iptables -t mangle -A POSTROUTING ${match}`).join(';'));
    const writes = () => s3.log().match(/ (PUT|POST|DELETE) /g)!.length;
    const before = writes();
    const { code, stdout, stderr } = await shoal(spare, ...splitWords(`${restore()} --rehearse --force`));
    assert.equal(code, 1, stdout + stderr);
    const [, advice = ''] = stderr.split('The restore needs your attention');
    assert.deepEqual(
      advice.match(/^\w+(?= waits| is held)/gm)?.sort(),
      ['cache', 'dumped', 'uploads'],
      stdout + stderr,
    );
    await type(spare, 'service update -d --label-add shoal.http.host=shop.test,new.test shop_web');
    await allRespond(spare);
    assert.deepEqual(await countRows(spare), rows);
    const waiting = await type(
      spare,
      'service ps --filter desired-state=running --format {{.CurrentState}} cache dumped uploads',
    );
    assert.match(waiting, /^(Pending.*\n){3}$/);
    assert.match((await shoal(spare, 'status')).stdout, /is a rehearsal.*shoal swarm leave --force/s);
    for (const line of ['swarm backup', 'volume backup shop_data'])
      assert.match((await shoal(spare, ...line.split(' '))).stderr, /rehearsal/);

    await sh(spare, 'mkdir /srv/uploads');
    for (const line of advice.match(/(?<=^ {4}shoal ).*/gm)!) await type(spare, line);
    assert.match(await type(spare, 'swarm restore --resume'), /The restore is complete/);
    for (const name of ['cache', 'dumped', 'uploads']) await succeeds(() => inside(spare, name, 'true'));
    assert.doesNotMatch(await type(spare, 'notify ls'), /chat/);
    for (const line of ['volume check', 'volume verify shop_db']) await shoal(spare, ...line.split(' '));
    await postgresql(spare, 'delete from orders');
    await type(spare, 'swarm leave --force');
    assert.equal(writes(), before);
    const counters = await sh(spare, 'iptables -t mangle -vS POSTROUTING');
    const isUsed = counters.match(/^-A .*/gm)!.map((rule) => !rule.includes('-c 0 0'));
    assert.deepEqual(isUsed, [...watched.map(() => false), true], counters);
  });

  it('does not take the volumes that a rehearsal has left for its data', async () => {
    const { stdout, stderr } = await shoal(node(4), ...splitWords(`${restore()} --rehearse --force`));
    assert.match(stderr, /shop_db waits for shop_data/, stdout + stderr);
    assert.match(stderr, /the directory \/srv\/notes has data/);
    await sh(node(4), 'mv /srv/notes /srv/notes.old');
    for (const line of new Set(stderr.match(/(?<=shoal )volume rm --node \S+ \w+/g) ?? assert.fail(stderr))) {
      // The restored manager knows the volume only after its node's first report.
      await succeeds(() => type(node(4), line));
    }
    await shoal(node(4), 'swarm', 'restore', '--resume');
    await allRespond(node(4));
    assert.deepEqual(await countRows(node(4)), rows);
  });

  it('comes back on two other machines by one command, after all three of its own are wiped', async () => {
    await type(node(1), 'service rm cache dumped uploads built');
    console.log(await type(node(1), 'swarm backup'));
    await Promise.all([1, 2, 3, 4].map(node).map(wipe));
    await node(4).start();
    await mountOwnDisk(node(4));

    const command = `${restore()} --node node3=node5 --force`;
    const began_ms = performance.now();
    const restoring = shoal(node(4), ...splitWords(command));
    await eventually(async () => void (await dockerOutput(node(4), 'node', 'ls')), undefined, 1_000);
    const joining = /swarm join --token .*/.exec(await type(node(4), 'swarm join-token worker'))![0];
    await type(node(5), joining);
    const { code, stdout, stderr } = await restoring;
    assert.equal(code, 0, stdout + stderr);
    const restored_ms = performance.now() - began_ms;
    await allRespond(node(4));
    const serving_ms = performance.now() - began_ms;

    const found = await countRows(node(4));
    const bareBegan_ms = performance.now();
    const variables = s3.credentials.match(/AWS_\S+/g)!.map((line) => line.replaceAll('"', ''));
    const options = `--no-cache -r ${s3.location} -p ${at('password')} --cacert ${at('tls.crt')} --target ${at('bare')}`;
    for (const id of stdout.match(/(?<= {2})[\da-f]{8}(?=, )/g)!)
      await onClient('env', ...variables, restic, 'restore', id, ...options.split(' '));
    const [restored, serving, bare] = [restored_ms, serving_ms, performance.now() - bareBegan_ms].map((ms) =>
      (ms / 1000).toFixed(1),
    );
    console.log(`node4$ shoal ${command}\n${stdout}${stderr}node5$ shoal ${joining}\nrows: ${JSON.stringify(found)}`);
    console.log(
      `the command took ${restored} s, all services responded after ${serving} s; bare restic restore: ${bare} s`,
    );

    assert.deepEqual(found, rows);
    assert.equal(await inside(node(4), 'shop_notes', 'cat', '/tmp/at-start'), 'notes.db');
    assert.equal(await sh(node(5), 'ls /srv/notes'), 'notes.db\n');
    assert.equal(acmeLog().match(/Issued certificate serial/g)?.length, 1);
    assert.equal(await type(node(4), 'node ls --format {{.Hostname}}'), 'node4\nnode5\n');
    assert.match(await type(node(4), command), /The restore is complete/);
    await type(node(4), 'notify rm chat');
    await type(node(4), 'swarm backup');
    await eventually(() => shoal(node(4), 'status').then((status) => (status.code === 0 ? undefined : status.stdout)));
  });

  it('gets its worker back, with newer data, when only the manager is lost', async () => {
    await sqlite(node(4), 'insert into notes values (0)');
    await wipe(node(4));
    await node(1).start();
    await type(node(1), `${restore()} --state-only --force`);
    await succeeds(() => sqlite(node(1), 'select 1'));
    assert.equal(Number(await sqlite(node(1), 'select count(*) from notes')), rows.sqlite + 1);
  });
});
