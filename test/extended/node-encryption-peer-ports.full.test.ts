import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import { quoteShellCommand } from '../../src/model/shell-words.js';
import { eventually } from '../helpers/eventually.js';
import { onHost } from '../helpers/host-firewalls.js';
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
  async function requestFrom(service: string, port: number): Promise<string> {
    const { namespace } = await containerOf(first, service);
    return onHost(first, `nsenter --net=${namespace} ${curl} ${second.address}:${port}`);
  }

  before(async () => {
    [first, second] = lab().hosts as [Host, Host];
    await formCluster(lab(), 1);
    const program = `require('http').createServer((request, response) => response.end(request.socket.remoteAddress)).listen(8082, '${second.address}')`;
    await onHost(second, `setsid ${quoteShellCommand([process.execPath, '-e', program])} </dev/null >/dev/null 2>&1 &`);
    await eventually(async () => (await onHost(second, 'ss -Hltn sport = 8082')) !== '', 'it listens');
    await shoal('network create --driver overlay net');
    await shoal('network create --driver overlay --internal closed');
    await Promise.all([
      create('remote', second, '-p 8080:80'),
      create('bridged', first, '-p 8081:80'),
      create(
        'overlaid',
        first,
        `--network net -l shoal.http.host=web.test --http-forward-auth http://${second.address}:8080`,
      ),
      create('internal', first, '--network closed'),
      create('busy', first, '--detach -p 8082:80'),
    ]);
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

  it('stays closed to an internal network', () => assert.rejects(requestFrom('internal', 8080), /curl: \((7|28)\)/));

  it('still leads to another program that has the port there', async () => {
    assert.equal(await requestFrom('overlaid', 8082), first.address);
  });

  it("is reached without the tunnel by the host's own programs", async () => {
    const packets = await captureBetweenHosts(lab(), () => onHost(first, `${curl} ${second.address}:8080`));
    assert.deepEqual(markersIn(packets), ['<request:peer>']);
  });
});
