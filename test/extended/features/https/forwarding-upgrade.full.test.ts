import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { Host } from '../../../../src/lab/hosts/host.js';
import { eventually } from '../../../helpers/eventually.js';
import { curlSite, deploySite, runOnClient, siteName, siteResponds } from '../../../helpers/https/lab-site.js';
import { underRouteLoad } from '../../../helpers/https/route-load.js';
import { formCluster, shoalOutput, useTestLab } from '../../../helpers/lab.js';
import { nodesReady } from '../../../helpers/service.js';
import { previousRelease, useRelease } from '../../../helpers/upgrades/releases.js';
import { upgrade } from '../../../helpers/upgrades/upgrade-node.js';

describe('forwarding to HTTP proxies during an upgrade from the previous release, with a forwarder behind NAT', function () {
  this.timeout(600_000);
  const installation = useRelease(previousRelease);
  const lab = useTestLab(4, { installation, nats: { 3: 'no-hairpin' } });
  const hosts = () => lab().hosts as readonly [Host, Host, Host, Host];
  let ca: string;
  let recorded: string;

  const upgradeUnderLoad = async (host: Host) => {
    const addresses = hosts()
      .slice(2)
      .map(({ address }) => address);
    const starts = () => readFileSync(host.daemonLog, 'utf8').split('started the process of HTTP routes').length;
    const { errors } = await underRouteLoad(lab(), { name: siteName, ca, addresses }, async () => {
      const before = starts();
      await upgrade(host);
      await eventually(() => starts() > before);
      for (const address of addresses)
        for (const scheme of ['http', 'http', 'https', 'https'])
          assert.equal(
            await runOnClient(lab(), ...curlSite(address, `${scheme}://${siteName}/`)),
            lab().layout.clientAddress,
          );
    });
    assert.deepEqual(errors, []);
  };

  /** The PROXY header that the host sends for a client, in hex. */
  async function recordHeader(forwarder: Host): Promise<string> {
    let dump: string | undefined;
    const filter = 'tcp dst port 443 and tcp[(tcp[12] >> 4) * 4 : 4] = 0x0d0a0d0a';
    void forwarder
      .exec(['tcpdump', '--immediate-mode', '-nx', '-c1', '-ieth0', filter])
      .then(({ stdout }) => (dump = stdout));
    await eventually(
      () => siteResponds(lab(), forwarder.address).then(() => dump !== undefined),
      'a header is captured',
    );
    return /0d0a0d0a000d0a.{114}/.exec(dump!.replace(/0x\w+:|\s/g, ''))![0];
  }

  function replay(): Promise<string> {
    const program = `const socket = require('net').connect(80, '${hosts()[0].address}').on('error', () => {});
      socket.write('${recorded}', 'hex');
      socket.write('GET / HTTP/1.0\\r\\nHost: ${siteName}\\r\\n\\r\\n');
      socket.pipe(process.stdout);`;
    return runOnClient(lab(), process.execPath, '-e', program);
  }

  before(async () => {
    const [manager, proxy, , last] = hosts();
    await formCluster(lab(), 1);
    await nodesReady(manager, 4);
    await shoalOutput(manager, 'node', 'update', '--label-add', 'shoal.http=proxy', proxy.name);
    await deploySite(lab());
    ca = await shoalOutput(manager, 'certificate', 'authority');
    recorded = await recordHeader(last);
  });

  it('loses no request while old and new forwarders use old and new proxies', async () => {
    const [manager, proxy, forwarder] = hosts();
    for (const host of [manager, forwarder, proxy]) await upgradeUnderLoad(host);
    for (const host of hosts()) assert.doesNotMatch(readFileSync(host.daemonLog, 'utf8'), /its PROXY header/);
    assert.equal(await replay(), '', 'a recorded header is refused');
  });

  it('loses no request while the last forwarder is upgraded', async () => {
    await upgradeUnderLoad(hosts()[3]);
    await eventually(async () => (await replay()) === '', 'the header is refused');
    for (const { address } of hosts()) await siteResponds(lab(), address);
  });
});
