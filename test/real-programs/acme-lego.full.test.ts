import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { formatDNSCredentials } from '../../src/features/https/acme/dns-credentials.js';
import { legoImageLabel, resolverLabels } from '../../src/features/https/acme/labels.js';
import { setDefaultProxy } from '../../src/model/network/default-proxy.js';
import { type Knot, startKnot, startServer, tsigSecret } from '../helpers/acme/knot.js';
import { localLego } from '../helpers/acme/local-lego.js';
import { usePebble } from '../helpers/acme/use-pebble.js';
import { eventually } from '../helpers/eventually.js';
import { freePort } from '../helpers/net.js';
import { installFromDebianTesting } from '../helpers/real-programs/programs.js';
import { proxyPassword, tinyproxy, tinyproxyReady } from '../helpers/real-programs/tinyproxy.js';

for (const version of ['stable', 'testing']) {
  describe(`DNS-01 with the lego of Debian ${version}, Knot, and a pebble that requires an account binding`, () => {
    let [knot, lego] = [undefined as unknown as Knot, '/usr/bin/lego'];
    before(async () => {
      knot = await startKnot('127.0.0.1', await freePort());
      if (version === 'testing') lego = await installFromDebianTesting('lego');
    });
    after(() => knot.stop());
    const hmacKey = Buffer.alloc(32, 7).toString('base64url');
    const binding = { externalAccountBindingRequired: true, externalAccountMACKeys: { shop: hmacKey } };
    const newCluster = usePebble('debian', binding, () => knot.nameServer, { PEBBLE_AUTHZREUSE: '100' });

    async function started(
      variables: Record<string, string> = knot.variables,
      settings: Parameters<typeof resolverLabels>[1] = {},
    ) {
      const cluster = newCluster();
      cluster.startLego = localLego(lego, cluster.pebble.folder);
      cluster.setSecret(`EAB_KID=shop\nEAB_HMAC_KEY=${hmacKey}\n${cluster.pebble.rootPEM}`);
      cluster.setSecret(formatDNSCredentials(variables), 'shoal.acme.dns-credentials');
      // The check would ask port 53.
      cluster.setLabels(
        resolverLabels('', { dnsProvider: 'rfc2136', dnsServers: knot.nameServer, dnsCheck: 'off', ...settings }),
      );
      await cluster.start();
      cluster.route();
      return cluster;
    }

    it('gets certificates for a name without an address and for its wildcard, and removes the records', async () => {
      const cluster = await started(knot.variables, { dnsDelay: '1s' });
      cluster.route(`*.${cluster.name}`);
      for (const name of [cluster.name, `*.${cluster.name}`]) {
        await cluster.issued(name);
        await cluster.presented(name.replace('*', 'any'));
      }
      assert.equal(await knot.hasChallenge(cluster.name), false);
      assert.match(cluster.pebble.output, /now 1 accounts(?![\s\S]*now 2 accounts)/);
    });

    it('says what each setting lacks, and goes on as soon as it is fixed', async () => {
      const cluster = await started({ UNRELATED: 'value' }, { dnsProvider: 'nosuch' });
      const says = (text: RegExp) => cluster.when(({ Err }) => text.test(Err));
      const setVariables = (changed: object) =>
        cluster.setSecret(formatDNSCredentials({ ...knot.variables, ...changed }), 'shoal.acme.dns-credentials');
      await says(/does not know the DNS provider/);
      cluster.setLabels({ 'shoal.acme.dns-provider': 'rfc2136' });
      await says(/needs more variables, such as \w+_NAMESERVER/);
      setVariables({ RFC2136_TSIG_SECRET: 'd3Jvbmc=' });
      await says(/did not create the TXT record/);
      setVariables({});
      await cluster.issued();
    });

    it('tries the credentials in a forced renewal, although the CA reuses authorizations', async () => {
      const cluster = await started();
      const { ChainPEM, NotBefore } = await cluster.issued();
      const wrong = formatDNSCredentials({ ...knot.variables, RFC2136_TSIG_SECRET: 'd3Jvbmc=' });
      cluster.setSecret(wrong, 'shoal.acme.dns-credentials');
      cluster.change({ RenewAt: NotBefore, NextAttemptAt: '' });
      const { Err } = await cluster.when((next) => next.Err || next.ChainPEM !== ChainPEM);
      assert.match(Err, /did not create the TXT record/);
    });

    it('keeps credentials that a provider prints out of the log and the error', async () => {
      const EXEC_PATH = join(newCluster().pebble.folder, 'provider');
      writeFileSync(EXEC_PATH, '#!/bin/sh\necho "sent $TOKEN"\n', { mode: 0o755 });
      const cluster = await started(
        { EXEC_PATH, TOKEN: tsigSecret, EXEC_POLLING_INTERVAL: '1' },
        { dnsProvider: 'exec' },
      );
      cluster.setLabels({ [legoImageLabel.name]: 'with-provider' });
      const failed = await cluster.when(({ Failures }) => Failures);
      assert.match(failed.Err, /the CA did not find the TXT record/);
      assert.match(JSON.stringify(cluster.logged.lines), /sent \*\*\*/);
      assert.ok(!JSON.stringify([failed, cluster.logged.lines]).includes(tsigSecret));
    });

    it("reaches a provider's API through the outbound proxy", async () => {
      const { command, url } = tinyproxy(newCluster().pebble.folder, '127.0.0.1', await freePort());
      const proxy = startServer(command);
      setDefaultProxy(({ hostname }) => (hostname === '127.0.0.1' ? undefined : new URL(url)));
      try {
        await eventually(() => proxy.output().includes(tinyproxyReady));
        const cluster = await started(
          { HTTPREQ_ENDPOINT: `http://outside.test:${await freePort()}` },
          { dnsProvider: 'httpreq' },
        );
        await cluster.when(({ Failures }) => Failures);
        assert.match(proxy.output(), /opening connection to outside\.test/);
        assert.ok(!JSON.stringify(cluster.logged.lines).includes(proxyPassword));
      } finally {
        setDefaultProxy(() => undefined);
        await proxy.stop();
      }
    });

    it('replaces a deactivated account', async () => {
      await (await started()).renewWithDeactivatedAccount();
    });
  });
}
