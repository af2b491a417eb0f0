import assert from 'node:assert/strict';
import type { Host, HostOptions } from '../../src/lab/hosts/host.js';
import { quoteShellCommand } from '../../src/model/shell-words.js';
import { eventually } from '../helpers/eventually.js';
import { onHost, prepareFirewalls } from '../helpers/host-firewalls.js';
import { formCluster, networkDifferences, shoalOutput, useTestLab } from '../helpers/lab.js';
import { containerOf } from '../helpers/network/firewall-lab.js';
import { switchEncryption } from '../helpers/node-encryption/cluster.js';
import { assertEncrypted, captureBetweenHosts, markersIn } from '../helpers/node-encryption/wire.js';

describe("with node encryption, a published port at another node's address", function () {
  this.timeout(240_000);
  const lab = useTestLab(2);
  let first: Host;
  let second: Host;
  const shoal = (line: string) => shoalOutput(first, ...line.split(' '));
  const create = (name: string, host: Host, flags: string) =>
    shoal(
      `service create --name ${name} --constraint node.hostname==${host.name} --update-monitor=1s ${flags} shoal/web:1`,
    );
  const curl = `curl -fsSk --noproxy '*' --max-time 5 -H 'Cookie: <request:peer>'`;
  async function requestFrom(service: string, port: number, flags = ''): Promise<string> {
    const { namespace } = await containerOf(first, service);
    return onHost(first, `nsenter --net=${namespace} ${curl} ${flags} ${second.address}:${port}`);
  }

  const node = (program: string) => quoteShellCommand([process.execPath, '-e', program]);
  const redirected = () => onHost(first, 'nft list set ip shoal peer_addresses');
  const startOnSecond = (command: string) => onHost(second, `setsid ${command} </dev/null >/dev/null 2>&1 &`);
  async function assertServedThroughTunnel(): Promise<void> {
    const { namespace } = await containerOf(first, 'overlaid');
    const datagram = `exec 3<>/dev/udp/${second.address}/8083; echo "<request:udp>" >&3; timeout 5 head -n1 <&3`;
    const requests = async () => {
      assert.match(await requestFrom('overlaid', 8080), /^v1/);
      assert.equal(await onHost(first, `nsenter --net=${namespace} bash -c '${datagram}'`), '<request:udp>');
    };
    assertEncrypted(await captureBetweenHosts(lab(), requests));
  }
  async function restartSecond(plane: string, address: string): Promise<void> {
    await second.signalDaemon('SIGTERM');
    (second as unknown as { options: HostOptions }).options.daemonFlags = [
      '--data-plane',
      plane,
      '--publish-addr',
      address,
    ];
    await second.startDaemon();
    await eventually(async () => (await onHost(second, `${curl} ${address}:8080; true`)).startsWith('v1'), 'it serves');
    await eventually(() => networkDifferences(second));
  }

  before(async () => {
    [first, second] = lab().hosts as [Host, Host];
    await prepareFirewalls(second);
    await formCluster(lab(), 1);
    const program = `require('http').createServer((request, response) => response.end(request.socket.remoteAddress)).listen(8082, '${second.address}')`;
    await startOnSecond(node(program));
    await eventually(async () => (await onHost(second, 'ss -Hltn sport = 8082')) !== '', 'it listens');
    await shoal('network create --driver overlay net');
    await shoal('network create --driver overlay --internal closed');
    await Promise.all([
      create('remote', second, '-p 8080:80 -p 8083:7001/udp'),
      create('bridged', first, '-p 8081:80'),
      create(
        'overlaid',
        first,
        `--network net -l shoal.http.host=web.test --http-forward-auth http://${second.address}:8080`,
      ),
      ...Object.entries({ first, second }).map(([name, { address }]) =>
        create(`only-${name}`, first, `-l shoal.http.host=${name}.test --http-plain serve --http-allow ${address}`),
      ),
      create('internal', first, '--network closed'),
      create('busy', first, '--detach -p 8082:80'),
    ]);
    const echo = `const udp = require('dgram').createSocket('udp4', (data, from) => udp.send(data, from.port, from.address)).bind(7001)`;
    await startOnSecond(`nsenter --net=${(await containerOf(second, 'remote')).namespace} ${node(echo)}`);
    await switchEncryption(first, 'on');
    for (const host of lab().hosts) await eventually(() => networkDifferences(host));
  });

  for (const service of ['bridged', 'overlaid'])
    it(`is reached through the tunnel by the ${service} container, wherever its task is`, async () => {
      const requests = async () => {
        for (const port of [8080, 8081]) assert.match(await requestFrom(service, port), /^v1/);
      };
      assertEncrypted(await captureBetweenHosts(lab(), requests));
    });

  it('is reached through the tunnel by the HTTP proxy', async () => {
    const request = `${curl} --resolve web.test:443:${first.address} https://web.test`;
    assertEncrypted(await captureBetweenHosts(lab(), async () => assert.match(await onHost(first, request), /^v1/)));
  });

  const metricsOf = (host: Host) => onHost(host, `curl -sS --unix-socket ${host.apiSocket} http://shoal/shoal/metrics`);
  const statusFor = (service: string, host: string) =>
    requestFrom(service, 80, `--no-fail -o /dev/null -w '%{http_code}' -H 'Host: ${host}'`);
  const isServedAt80 = async () => (await statusFor('bridged', 'first.test').catch(() => '')) === '200';

  for (const role of ['forward', 'proxy']) {
    it(`is reached through the tunnel at port 80 of the role ${role}, where allow lists see the client's node`, async () => {
      await shoal(`node update --label-add shoal.http=${role} ${second.name}`);
      // Only a proxy counts requests.
      const hasRole = async () =>
        (await isServedAt80()) && (role === 'forward' || (await metricsOf(second)).includes('first.test'));
      await eventually(hasRole, 'the node has that role');
      await eventually(
        async () => (await onHost(first, 'nft list set ip shoal peer_proxies')).includes(second.address),
        'the first node knows',
      );
      const requests = async () => {
        for (const service of ['bridged', 'overlaid']) {
          assert.equal(await statusFor(service, 'first.test'), '200');
          assert.equal(await statusFor(service, 'second.test'), '403');
        }
      };
      assertEncrypted(await captureBetweenHosts(lab(), requests));
    });

    it(`stays encrypted at port 80 of the role ${role} while that node's daemon restarts`, async () => {
      async function restart(): Promise<void> {
        await second.signalDaemon('SIGTERM');
        await second.startDaemon();
        await eventually(() => networkDifferences(second));
        await eventually(isServedAt80, 'it serves');
      }
      const requests = async () => {
        let isBack = false;
        const restarted = restart().finally(() => {
          isBack = true;
        });
        while (!isBack) await isServedAt80();
        await restarted;
      };
      assertEncrypted(await captureBetweenHosts(lab(), requests));
    });
  }

  it('stays closed to an internal network', () => assert.rejects(requestFrom('internal', 8080), /curl: \((7|28)\)/));

  it('still leads to another program that has the port there', async () => {
    assert.equal(await requestFrom('overlaid', 8082), first.address);
  });

  it("is reached without the tunnel by the host's own programs", async () => {
    const packets = await captureBetweenHosts(lab(), () => onHost(first, `${curl} ${second.address}:8080`));
    assert.deepEqual(markersIn(packets), ['<request:peer>']);
  });

  it("passes DOCKER-USER as a connection from the client's node, with TCP and UDP", async () => {
    for (const port of ['tcp --dport 8080', 'udp --dport 8083'])
      await onHost(second, `iptables -I DOCKER-USER ! -s ${first.address} -p ${port} -j DROP`);
    await onHost(second, `iptables -I DOCKER-USER -s ${first.address} -p tcp --dport 8081 -j DROP`);
    await assertServedThroughTunnel();
    await assert.rejects(requestFrom('overlaid', 8081), /curl: \(28\)/);
  });

  it('passes DOCKER-USER at port 80 too, once a service has taken it from the proxy', async () => {
    await shoal('service rm only-first only-second');
    await shoal(
      'service update --update-monitor=1s --label-rm shoal.http.host --label-rm shoal.http.forward-auth overlaid',
    );
    await create('plain', second, '-p 80:80');
    await eventually(async () => (await requestFrom('overlaid', 80).catch(() => '')).startsWith('v1'), 'it serves');
    await onHost(second, `iptables -I DOCKER-USER -s ${first.address} -p tcp --dport 80 -j DROP`);
    await eventually(
      () =>
        requestFrom('overlaid', 80).then(
          () => false,
          (error) => /curl: \(28\)/.test(error.message),
        ),
      'it is dropped',
    );
    await onHost(second, 'iptables -D DOCKER-USER 1');
  });

  it("leads to the host's program if that node publishes at another address", async () => {
    await onHost(second, 'ip address add 192.168.50.1/32 dev eth0');
    await restartSecond('kernel', '192.168.50.1');
    await eventually(async () => !(await redirected()).includes(second.address), 'the first node knows');
    assert.equal(await requestFrom('overlaid', 8082), first.address);
  });

  for (const isBound of [false, true])
    it(`is reached in user space at ${isBound ? 'the publish address' : 'all addresses'}, behind a ufw that allows only the client's node`, async () => {
      await restartSecond('user-space', isBound ? second.address : '0.0.0.0');
      await eventually(async () => (await redirected()).includes(second.address), 'the first node knows');
      await onHost(second, `ufw allow from ${first.address} to ${second.address} && ufw --force enable`);
      await assertServedThroughTunnel();
    });
});
