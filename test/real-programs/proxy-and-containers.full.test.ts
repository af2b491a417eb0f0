import assert from 'node:assert/strict';
import { tryRun } from '../../src/lab/run.js';
import { eventually } from '../helpers/eventually.js';
import { formCluster, networkDifferences, shoalOutput, startClient, useTestLab } from '../helpers/lab.js';
import { nameServerSource } from '../helpers/network/name-server.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { converged, nodesReady, runningOf } from '../helpers/service.js';
import { locateTask, runInTask } from '../helpers/task-shell.js';

const outside = '10.99.0.100';

/** With the directives of the guide. It responds with its peer, and the client that it believes in. */
const nginx = `echo 'server { listen 8000; set_real_ip_from 10.253.83.0/24; real_ip_header X-Real-Ip;
  location / { return 200 "$realip_remote_addr $remote_addr"; } }' >/etc/nginx/conf.d/default.conf
exec nginx -e stderr -c /etc/nginx/nginx.conf -g 'daemon off;'`;

/** Another machine, to which the names below .example point. It has a mail server, and no way back to ports 80 and 443. */
const router = `${nameServerSource(outside, 100).replace("'192.0.2.100', from.address", `'${outside}'`)}
require('net').createServer((client) => client.on('error', () => {}).end('220 mail')).listen(25, '${outside}');`;

describe('the HTTP proxy and containers, with a manager and a forwarding worker', function () {
  this.timeout(240_000);
  const lab = useTestLab(2);
  const manager = () => lab().hosts[0]!;
  const worker = () => lab().hosts[1]!;
  let server: { stop(): Promise<string> } | undefined;

  const shoal = (line: string, ...more: string[]) => shoalOutput(manager(), ...line.split(' '), ...more);
  const create = (name: string, options: string, ...more: string[]) =>
    shoal(`service create -d --name ${name} --stop-signal KILL ${options}`, ...more);
  const matches = (read: () => Promise<string>, expected: RegExp) =>
    eventually(async () => {
      const text = await read();
      return expected.test(text) ? undefined : `${JSON.stringify(text)} does not match ${expected}`;
    }, 60_000);
  const visit = async (name: string) => {
    const [program, ...prefix] = lab().clientPrefix();
    const curl = ['curl', '-ksS', '-m5', '--resolve', `${name}:443:${worker().address}`, `https://${name}/`];
    return (await tryRun(program!, [...prefix, ...curl])).stdout;
  };
  /** In every task of the services. */
  const prints = async (services: string[], command: string, expected: RegExp) => {
    for (const service of services) {
      await eventually(async () => ((await runningOf(manager(), service)).length > 0 ? undefined : `no ${service}`));
      for (const task of await runningOf(manager(), service))
        await matches(() => runInTask(lab(), task, command), expected);
    }
  };
  const get = (name: string) => `timeout 5 wget -qO- http://${name}/`;
  const clients = ['overlay', 'bridge'];
  const fromContainer = /^10\.253\.83\.\d+ (10\.0|172\.17)\.\d+\.\d+$/;
  const unknown = /bad address/;

  before(async () => {
    server = startClient(lab(), [process.execPath, '-e', router]);
    for (const host of lab().hosts) await host.exec(['sh', '-c', `echo nameserver ${outside} >/etc/resolv.conf`]);
    await loadImage(lab().hosts, 'nginx:1');
    await formCluster(lab(), 1);
    await nodesReady(manager(), 2);
    await shoal('network create -d overlay blue');
    await shoal('network create -d overlay --internal closed');
    const kinds = { overlay: '--network blue', bridge: '-p 8080:8000', machine: '--network host' };
    for (const [name, options] of Object.entries(kinds)) {
      const route = `--http-host ${name}.test --http-port 8000 --http-plain serve`;
      await create(name, `--mode global ${options} ${route} nginx:1 sh -c`, nginx);
    }
    await create('locked', '--network closed shoal/web:1');
    for (const name of Object.keys(kinds)) await converged(manager(), name, 2);
  });
  after(() => server?.stop());

  it('let nginx trust one private subnet, on either node and any network', async () => {
    for (const name of ['overlay.test', 'bridge.test', 'machine.test']) {
      await matches(() => visit(name), /^\d+\./);
      for (let count = 0; count < 6; count++) assert.equal(await visit(name), `10.253.83.1 ${outside}`, name);
    }
  });

  it('show no client of a published port in that subnet', async () => {
    for (const address of ['127.0.0.1', '127.0.0.1', manager().address, manager().address]) {
      const { stdout } = await manager().exec(['curl', '-s', '-HX-Forwarded-For: 192.0.2.9', `${address}:8080`]);
      assert.match(stdout, /^(?!10\.253\.83\.)([\d.]+) \1$/);
    }
  });

  it('lead a name without a DNS record to the proxy, which sees the container and presents the certificate', async () => {
    await prints(clients, get('machine.test'), fromContainer);
    const root = await shoal('certificate authority');
    for (const task of await runningOf(manager(), 'overlay')) {
      const { host, pid } = await locateTask(lab(), task);
      const [address] = /246\.195\.\S+/.exec(await runInTask(lab(), task, 'nslookup -type=a bridge.test'))!;
      const curl = `curl -sS --cacert /tmp/root.pem --resolve bridge.test:443:${address} https://bridge.test/ 2>&1`;
      const { stdout } = await host.exec([
        'sh',
        '-c',
        `echo "$1" >/tmp/root.pem; nsenter -t ${pid} -n ${curl}`,
        '',
        root,
      ]);
      assert.match(stdout, fromContainer);
    }
    await prints(['locked'], get('machine.test'), unknown);
  });

  it('give a task the names from its first instruction on, except those of its extra hosts', async () => {
    const script = 'cp /etc/hosts /tmp/first; sleep 600';
    await create('early', `--host overlay.test:${outside} shoal/web:1 sh -c`, script);
    await prints(['early'], 'grep machine.test /tmp/first', /^246\.195\./);
    await prints(['early'], 'grep overlay.test /etc/hosts', /^10\.99\.0\.100\toverlay.test$/);
  });

  it('keep the names through a restart of the daemon, and behind a host firewall', async () => {
    await worker().signalDaemon('SIGTERM');
    await eventually(async () => ((await worker().isDaemonUp()) ? 'the daemon still runs' : undefined));
    await prints(clients, get('bridge.test'), fromContainer);
    await worker().exec([
      'sh',
      '-ec',
      'for i in lo eth0 shv0; do iptables -A INPUT -i $i -j ACCEPT; done; iptables -A INPUT -m conntrack --ctstate ESTABLISHED -j ACCEPT; iptables -P INPUT DROP',
    ]);
    await worker().startDaemon();
    await prints(clients, get('bridge.test'), fromContainer);
  });

  it('need no hairpin NAT for a new name, whose other ports still lead to its external address', async () => {
    await shoal('service update -d --label-add shoal.http.host=overlay.test,shop.example,*.apps.test overlay');
    await prints(clients, get('shop.example'), fromContainer);
    await prints(clients, 'sleep 1 | nc -w 5 shop.example 25', /^220 mail$/);
    await prints(['overlay'], get('any.apps.test'), fromContainer);
    for (const host of lab().hosts) await eventually(() => networkDifferences(host));
  });

  it('switch both settings while tasks run', async () => {
    await shoal(
      'swarm update --http-proxy-subnet off --http-internal-dns off --confirm http-proxy-subnet,http-internal-dns',
    );
    await prints(clients, get('machine.test'), unknown);
    await prints(['overlay'], 'kill -HUP 1', /^$/); // closes keep-alive connections
    await matches(() => visit('overlay.test'), /^246\.196\.0\.1 246\.196\.0\.1$/);
  });

  it('keep the aliases of Traefik’s service on their networks, also internal ones', async () => {
    await shoal('service rm machine bridge early');
    await shoal(
      'service update -d --label-rm shoal.http.host --label-rm shoal.http.port --label-rm shoal.http.plain overlay',
    );
    const traefik = 'traefik:v3 --providers.swarm --entrypoints.web.address=:80';
    await create('traefik', `--replicas 0 --no-resolve-image -p 80:80 --network name=closed,alias=old.test ${traefik}`);
    const labels = ['routers.old.rule=Host(`old.test`)', 'services.old.loadbalancer.server.port=8000'];
    await shoal(`service update -d ${labels.map((label) => `--label-add traefik.http.${label}`).join(' ')} overlay`);
    await shoal('swarm update --http-labels traefik');
    await shoal('service rm traefik');
    await prints(['locked'], get('old.test'), /^[\d.]+ [\d.]+$/);
    await prints(['overlay'], get('old.test'), unknown);
  });

  it('serve the names on a proxy whose manager is gone', async () => {
    await shoal(`node update --label-add shoal.http=proxy ${worker().name}`);
    await shoal('swarm update --http-internal-dns on');
    await prints(['overlay'], get('old.test'), /^[\d.]+ [\d.]+$/);
    const nodeID = (await shoal(`node inspect -f {{.ID}} ${worker().name}`)).trim();
    const task = (await runningOf(manager(), 'overlay')).find(({ NodeID }) => NodeID === nodeID)!;
    await manager().stop();
    await matches(() => runInTask(lab(), task, get('old.test')), /^[\d.]+ [\d.]+$/);
  });
});
