import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { eventually } from '../helpers/eventually.js';
import {
  docker,
  formCluster,
  getFromClient,
  networkDifferences,
  relaxedHeartbeat,
  shoalOutput,
  useTestLab,
} from '../helpers/lab.js';

describe('services on networks that each node has by itself', function () {
  this.timeout(180_000);
  const lab = useTestLab(2);
  const hosts = () => lab().hosts as [Host, Host];
  const engineNetworks = async (host: Host) =>
    (await docker(host, 'engine', 'network', 'ls', '--format', '{{.Name}}')).stdout.split('\n');

  /** Docker's own Swarm is the control. */
  for (const at of ['engine', 'cluster'] as const) {
    describe(at === 'engine' ? 'in Docker’s Swarm' : 'in Shoal', () => {
      const attempt = (line: string, host = hosts()[0]) => docker(host, at, ...line.split(' '));
      const run = async (line: string, host = hosts()[0]) => {
        const { code, stdout, stderr } = await attempt(line, host);
        assert.equal(code, 0, `docker ${line}: ${stderr}`);
        return stdout.trim();
      };
      const until = (line: string, expected: RegExp, host = hosts()[0]) =>
        eventually(async () => {
          const { stdout, stderr } = await attempt(line, host);
          return expected.test((stdout + stderr).trim()) ? undefined : `docker ${line}: ${stdout}${stderr}`;
        }, 60_000);
      const create = (name: string, options: string) =>
        run(`service create -d --no-resolve-image --stop-grace-period 0s --name ${name} ${options} shoal/web:1`);
      const containerOf = async (service: string, host: Host) => {
        const line = `ps -q --filter label=com.docker.swarm.service.name=${service}`;
        await eventually(async () => {
          if ((await docker(host, 'engine', ...line.split(' '))).stdout !== '') return undefined;
          return run(`service ps --no-trunc ${service}`);
        }, 60_000);
        return (await docker(host, 'engine', ...line.split(' '))).stdout.trim();
      };
      const answers = (address: string, port = 80) =>
        eventually(
          async () => ((await getFromClient(lab(), address, port)) ? undefined : `${address}:${port} is silent`),
          60_000,
        );
      /** Each node has 16 addresses of the lab's network, and takes the first. */
      const configure = (host: Host, first: number) =>
        run(
          `network create --config-only -o parent=eth0 --subnet 10.99.0.0/24 --gateway 10.99.0.1 --ip-range 10.99.0.${first}/28 office`,
          host,
        );
      const removeNetwork = async (network: string) => {
        await until(`network rm ${network}`, new RegExp(`^${network}$`));
        for (const host of hosts())
          await eventually(async () => (await engineNetworks(host)).find((name) => name === network), 60_000);
      };

      before(async () => {
        const [first, second] = hosts();
        if (at === 'cluster') return formCluster(lab(), 1);
        await run(`swarm init ${at === 'engine' ? '' : `${relaxedHeartbeat} `}--advertise-addr ${first.address}`);
        await run(`swarm join --token ${await run('swarm join-token -q worker')} ${first.address}`, second);
      });
      after(async () => {
        if (at === 'cluster') return;
        for (const host of hosts()) {
          await attempt('swarm leave --force', host);
          await until('network rm office', /^office$|No such network|not found/, host);
        }
      });

      it('a macvlan network is made from a configuration, and shown with it', async () => {
        await configure(hosts()[0], 192);
        await run('network create -d macvlan --scope swarm --attachable --config-from office lan');
        await until(
          'network inspect -f {{.Scope}}/{{.Driver}}/{{.ConfigFrom.Network}} lan',
          /^swarm\/macvlan\/office$/,
        );
        assert.equal(await run('network ls --filter driver=macvlan --format {{.Name}}/{{.Scope}}'), 'lan/swarm');
        const { stderr } = await attempt(
          'network create -d macvlan --scope swarm --config-from office --subnet 10.7.0.0/24 both',
        );
        assert.match(
          stderr,
          /user specified configurations are not supported if the network depends on a configuration/,
        );
      });

      it('tasks get addresses of the nodes’ link, and are rejected on a node until it has the configuration', async () => {
        await create('web', '--mode global --restart-delay 1s --network lan');
        await answers('10.99.0.192');
        await until(
          'service ps --no-trunc --format {{.Node}}:{{.Error}} web',
          /node2:.*configuration network .*office.* does not exist/,
        );
        await configure(hosts()[1], 208);
        await answers('10.99.0.208');
        assert.doesNotMatch(await run('service inspect -f {{.Endpoint.VirtualIPs}} web'), /\d\.\d/);
        assert.equal(await run('network ls --filter name=lan --format {{.Name}}/{{.Scope}}'), 'lan/swarm');
        const [{ Options, IPAM, Containers }] = JSON.parse(await run('network inspect lan'));
        assert.deepEqual(
          [Options.parent, IPAM.Config[0].IPRange, Object.keys(Containers).length],
          ['eth0', '10.99.0.192/28', 1],
        );
        assert.match((await attempt('network rm lan')).stderr, /is in use by service/);
      });

      it('a container of `docker run` joins an attachable one', async () => {
        assert.match(await run('run --rm --network lan shoal/web:1 wget -qO- http://10.99.0.208/'), /^v1/);
      });

      it('a bridge has the scope of the swarm too, and goes from the node with its service', async () => {
        await run('network create -d bridge --scope swarm nearby');
        await create(
          'near',
          '--network nearby --constraint node.hostname==node2 -p mode=host,published=8081,target=80',
        );
        await answers(hosts()[1].address, 8081);
        assert.ok((await engineNetworks(hosts()[1])).includes('nearby'));
        await run('service rm near');
        await removeNetwork('nearby');
      });

      // Docker's virtual IPs and published ports need IPVS, which not every kernel has; and it cannot deploy the file below.
      if (at === 'engine') return;

      it('a task on an overlay network too has its names and published ports', async () => {
        await run('network create -d overlay net');
        await create('inner', '--network net --constraint node.hostname==node2');
        await create('both', '--network lan --network net --constraint node.hostname==node1 -p 8080:80');
        const container = await containerOf('both', hosts()[0]);
        await until(`exec ${container} timeout 3 wget -qO- http://inner/`, /^v1/);
        await until(`exec ${container} timeout 3 wget -qO- http://10.99.0.208/`, /^v1/);
        for (const { address } of hosts()) await answers(address, 8080);
        for (const host of hosts()) {
          const curl = ['curl', '-s', '--noproxy', '*', '--max-time', '5', 'http://127.0.0.1:8080/'];
          await eventually(
            async () => ((await host.exec(curl)).stdout ? undefined : `loopback of ${host.name} is silent`),
            60_000,
          );
        }
      });

      it('a macvlan network goes from the nodes with its services, and leaves its configuration', async () => {
        await run('service rm web both inner');
        await removeNetwork('lan');
        assert.ok((await engineNetworks(hosts()[0])).includes('office'));
      });

      it('a stack brings its own macvlan network, with a fixed address that one task has at a time', async () => {
        const [first] = hosts();
        const file = join(lab().layout.directory, 'stack.yml');
        const deploy = (image: string) => {
          writeFileSync(file, stack(image));
          return shoalOutput(first, 'stack', 'deploy', '--detach', '--resolve-image', 'never', '-c', file, 'app');
        };
        for (const version of [1, 2]) {
          await deploy(`shoal/web:${version}`);
          for (const [address, port] of [
            ['10.99.0.230', 80],
            ...hosts().map((host) => [host.address, 8082] as const),
          ] as const) {
            await eventually(async () => {
              const page = await getFromClient(lab(), address, port);
              return page?.startsWith(`v${version}`) ? undefined : `${address}:${port}: ${page}`;
            }, 60_000);
          }
        }
        assert.equal((await run('service ps --format {{.Error}} app_web')).trim(), '');
        for (const host of hosts()) await eventually(() => networkDifferences(host));
      });
    });
  }
});

const stack = (image: string) => `
services:
  web:
    image: ${image}
    stop_grace_period: 0s
    ports: ["8082:80"]
    networks:
      default:
      lan: {ipv4_address: 10.99.0.230}
    deploy:
      update_config: {order: start-first}
networks:
  lan:
    driver: macvlan
    driver_opts: {parent: eth0}
    ipam:
      config: [{subnet: 10.99.0.0/24, gateway: 10.99.0.1, ip_range: 10.99.0.224/28}]
`;
