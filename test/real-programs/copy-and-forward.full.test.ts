import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, formCluster, shoalOutput, useTestLab } from '../helpers/lab.js';
import { TestClient } from '../helpers/net.js';
import { watchForward } from '../helpers/port-forwards.js';
import { type RemoteClient, tokenListenerFlags, useRemoteClients } from '../helpers/real-programs/remote-clients.js';

const servers =
  "trap 'exit 0' TERM; httpd -p 127.0.0.1:81 -h /www; httpd -p $(hostname -i | grep -om1 ^[0-9.]*):82 -h /www; nc -ll -p 7 -e cat & wait";
const sources = `mkdir -p src/dir/sub/${'ü'.repeat(120)}; cd src; echo one >file; echo two >'dir/日本 語'; : >dir/empty
  ln 'dir/日本 語' dir/sub/hard; ln -s empty dir/soft; ln -s file link; ln -s dir dirlink
  chmod 600 file; chmod 550 dir/sub; chown 300000:7 file; cd ..`;
const destinations =
  'mkdir -p d clash/file; echo old >f; echo old >clash/dir; ln -s d dl; ln -s f fl; ln -s gone dangling';
/** Source, destination and flags. */
const cases = [
  ...['new', 'new/', 'f', 'f/', 'd', 'dl', 'fl', 'dangling', 'no/new', 'clash'].map((to) => `file ${to}`),
  ...['new', 'new/', 'f', 'd/.', 'clash'].map((to) => `dir ${to}`),
  ...['dir/ d', 'dir/. d', 'dir/. new', 'file/ d', 'none d', 'link d', 'link d -L', 'dirlink d -L', 'dirlink/ d'],
];

describe('shoal cp and shoal port-forward on real engines', () => {
  const lab = useTestLab(2, { daemonFlags: tokenListenerFlags });
  const manager = () => lab().hosts[0]!;
  const worker = () => lab().hosts[1]!;
  const children: ChildProcess[] = [];
  let directory: string;
  let operator: RemoteClient;
  const clients = useRemoteClients(lab);

  function create(name: string, node: string, flags: string, script = servers) {
    const line = `service create --no-resolve-image --update-monitor 1s --name ${name} --constraint node.hostname==${node} ${flags}`;
    return shoalOutput(manager(), ...line.split(' '), 'shoal/web:1', 'sh', '-c', script);
  }

  /** In the script, `docker` goes straight to the worker's engine, and $C is the container of `web`. */
  async function sh(script: string, client = clients.socket()): Promise<string> {
    const { code, stdout, stderr } = await client.sh(`set -eu; cd ${directory}
      docker() { DOCKER_TLS_VERIFY= command docker -H unix://${worker().engineSocket} "$@"; }
      C=$(docker ps -qf name=web.1); ${script}`);
    assert.equal(code, 0, stdout + stderr);
    return stdout;
  }

  function forward(client: RemoteClient, service: string, ...ports: string[]) {
    const child = client.spawn('port-forward', service, ...ports);
    children.push(child);
    return watchForward(child, ports.length);
  }

  const page = (port: number) => text(connect(port, '127.0.0.1').end('GET / HTTP/1.0\r\n\r\n'));
  async function assertEchoes(port: number, size_bytes: number) {
    const sent = randomBytes(size_bytes);
    assert.ok(sent.equals(await buffer(connect(port, '127.0.0.1').end(sent))));
  }
  async function countEvents(action: string) {
    const until = String(Date.now() / 1000);
    const actions = await dockerOutput(
      manager(),
      'events',
      `--filter=event=${action}`,
      '--since',
      '1',
      '--until',
      until,
      '--format',
      '{{.Action}}',
    );
    return actions.split('\n').filter((one) => one === action).length;
  }

  before(async () => {
    await formCluster(lab(), 1);
    directory = mkdtempSync(join(tmpdir(), 'shoal-transfer-'));
    await shoalOutput(manager(), 'network', 'create', '-d', 'overlay', '--internal', 'private');
    const stack = '--label com.docker.stack.namespace=shop';
    const mounts = '--mount source=data,target=/data --mount type=tmpfs,target=/memory';
    await Promise.all([
      create('web', worker().name, `${stack} ${mounts} --network private`),
      create('plain', manager().name, '--read-only --mount target=/anonymous'),
      create(
        'onhost',
        worker().name,
        `${stack} --network host --init --read-only`,
        'httpd -f -p 127.0.0.1:8181 -h /www',
      ),
    ]);
    operator = await clients.token('ci', '--role', 'operate', '--stack', 'shop');
  });
  afterEach(() => {
    for (const child of children.splice(0)) child.kill('SIGKILL');
  });
  after(() => directory && rmSync(directory, { recursive: true }));

  it('cp has the results of docker cp for each kind of source and destination, in both directions', async () => {
    await sh(`mkdir w; cd w; ${sources}
      for place in {docker,shoal}/{0..${cases.length - 1}}; do (mkdir -p $place; cd $place; ${destinations}); done
      docker cp . $C:/w`);
    const resultsOf = (tool: string, task: string) => {
      const copies = cases.flatMap((line, at) => {
        const [from, to, flags = ''] = line.split(' ');
        const [source, destination] = [`w/src/${from}`, `w/${tool}/${at}/${to}`];
        return [
          `${tool} cp ${flags} ${source} ${task}:${destination} || echo 'upload fails: ${line}'`,
          `${tool} cp ${flags} ${task}:${source} ${destination} || echo 'download fails: ${line}'`,
        ];
      });
      return sh(`${copies.join('\n')}
        docker cp $C:/w/${tool} - | tar x --numeric-owner
        for top in w/ ./; do (cd "$top"${tool}; find . -printf "$top %p %y %m %U:%G %n %l\\n" -type f -exec md5sum {} + | sort); done`);
    };
    const [expected, actual] = await Promise.all([resultsOf('docker', '$C'), resultsOf('shoal', 'web')]);
    assert.deepEqual(actual.split('\n'), expected.split('\n'));
  });

  it('cp keeps times, streams archives with -, and copies a whole file system', async () => {
    await sh(`echo new >dated; touch -d 2040-01-01 dated; shoal cp dated web:/data; shoal cp web:/data/dated back
      [ $(stat -c %Y dated) = $(stat -c %Y back) ]
      tar c back | shoal cp - web:/data; shoal cp web:/data/back - | tar xO | cmp - dated
      shoal cp web:/ whole; cmp whole/data/back dated`);
  });

  it('cp shows progress on a terminal, and says what will not last or cannot be written', async () => {
    await sh('head -c 3M /dev/zero >zeros');
    const shown = await sh("script -qec 'shoal cp zeros web:/tmp' /dev/null </dev/null");
    assert.match(shown, /Copying: 3MiB of 3MiB \[=+>\].*Copied 3MiB to web\.1:\/tmp\/zeros.*is not in a volume/s);
    assert.equal(await sh("script -qec 'shoal cp -q zeros web:/data' /dev/null </dev/null"), '');
    assert.match(await sh('shoal cp zeros plain:/anonymous 2>&1'), /anonymous volume/);
    assert.match(await sh('! shoal cp zeros web:/memory 2>&1'), /in-memory file system/);
    for (const service of ['plain', 'onhost'])
      assert.match(await sh(`! shoal cp zeros ${service}:/tmp 2>&1`), /read-only/);
  });

  it('both work over ssh and with a token, and each copy or forward is one event', async () => {
    const copies = await countEvents('copy');
    for (const client of [clients.ssh(), operator]) {
      await sh('head -c 9M /dev/urandom >a; shoal cp a web:/data; shoal cp web:/data/a b; cmp a b', client);
      const { port } = await forward(client, 'web', ':7');
      await Promise.all(Array.from({ length: 3 }, () => assertEchoes(port, 5_000_000)));
      const open: TestClient[] = [];
      while (open.push(new TestClient(port)) < 30) await open.at(-1)!.echo('more than sshd has sessions');
      for (const { socket } of open) socket.destroy();
    }
    assert.deepEqual([await countEvents('copy'), await countEvents('port-forward')], [copies + 4, 2]);
  });

  it("a forward reaches ports on loopback and on the task's address, with or without an overlay network", async () => {
    for (const service of ['web', 'plain']) {
      const before = await shoalOutput(manager(), 'service', 'inspect', '--format', '{{json .Spec}}', service);
      const { ports, output } = await forward(clients.socket(), service, ':81', ':82', ':83');
      for (const port of ports().slice(0, 2)) assert.match(await page(port), /v1 /);
      assert.match(output(), /does not listen on port 83; it listens on 7, 81 and 82\n/);
      assert.equal(await shoalOutput(manager(), 'service', 'inspect', '--format', '{{json .Spec}}', service), before);
    }
  });

  it("a token stays within its role and stacks, and off its node's network", async () => {
    const viewer = await clients.token('viewer', '--role', 'view');
    for (const [client, command, message] of [
      [viewer, 'cp web:/www x', /needs the role operate/],
      [viewer, 'port-forward web :7', /needs the role operate/],
      [operator, 'cp plain:/www x', /no such service/],
      [operator, 'port-forward plain :7', /no such service/],
      [operator, 'cp -a a web:/data', /needs the role admin/],
      [operator, 'port-forward onhost :8181', /shares the network of its node.*needs the role admin/],
    ] as const)
      assert.match(await sh(`! shoal ${command} 2>&1`, client), message);
    assert.match(await page((await forward(clients.socket(), 'onhost', ':8181')).port), /v1 /);
  });

  it('a forward follows its service to the next task, and ends with its token', async () => {
    const { port, ports, exited } = await forward(operator, 'web', ':81');
    await shoalOutput(manager(), 'service', 'update', '--env-add', 'VERSION=next', 'web');
    await eventually(() => ports().length > 1);
    assert.match(await page(port), /next /);
    await shoalOutput(manager(), 'token', 'rm', 'ci');
    assert.equal(await exited, 1);
  });

  it('no relay outlives its client, even one that was killed', async () => {
    for (const host of lab().hosts)
      await eventually(
        async () => (await docker(host, 'engine', 'ps', '-aqf', 'name=port-forward')).stdout || undefined,
      );
  });
});
