import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { Host } from '../../src/lab/hosts/host.js';
import { daemonVersion } from '../../src/lab/http.js';
import type { Lab } from '../../src/lab/lab.js';
import { listUserRules } from '../../src/migrations/check/inspect-nodes.js';
import { newestLevel, previousLevel } from '../../src/model/feature-level.js';
import { packageRoot } from '../../src/model/package-root.js';
import { eventually } from '../helpers/eventually.js';
import { api, getFromClient, relaxedHeartbeat, shoal, useTestLab } from '../helpers/lab.js';
import { releases, useRelease } from '../helpers/upgrades/releases.js';
import { swarmOf, upgrade } from '../helpers/upgrades/upgrade-node.js';

describe('the check before an upgrade, in a cluster of 0.5.0 with the defaults of 0.3', function () {
  this.timeout(240_000);
  const installation = useRelease(releases.find(({ version }) => version === '0.5.0')!);
  let manager: Host;
  let worker: Host;

  async function shell(host: Host, line: string): Promise<string> {
    const { code, stdout, stderr } = await host.exec(['sh', '-c', line]);
    assert.equal(code, 0, `${line}: ${stderr}`);
    return stdout.trim();
  }

  /** Installs this build, and then 0.5.0 again, as a refusal says. */
  async function tryUpgrade(host: Host, ...flags: string[]) {
    await host.install(packageRoot());
    const result = await host.exec(['shoal', 'upgrade', ...flags]);
    await host.install(installation);
    return result;
  }

  async function refusalOf(host: Host, ...flags: string[]): Promise<string> {
    const { code, stdout, stderr } = await tryUpgrade(host, ...flags);
    assert.equal(code, 1, stdout + stderr);
    assert.equal(await daemonVersion(host.apiSocket), '0.5.0');
    return stderr;
  }

  async function replaceDaemon(host: Host, folder: string): Promise<void> {
    await host.install(folder);
    if (await host.isDaemonUp()) await host.signalDaemon('SIGTERM');
    await host.startDaemon();
  }

  /** Starts this build without the check, and resolves to what it has logged once it has stopped. */
  async function refusedStart(host: Host): Promise<string> {
    await replaceDaemon(host, packageRoot()).catch(() => {}); // it may stop before its start is seen
    await eventually(async () => ((await host.isDaemonUp()) ? 'it still runs' : undefined));
    return readFileSync(host.daemonLog, 'utf8');
  }

  const commandsIn = (text: string) => [...text.matchAll(/^ {2}\$ (.*)/gm)].map(([, command]) => command!);
  const followAdvice = async (text: string) => {
    for (const command of commandsIn(text)) if (command.startsWith('shoal ')) await shell(manager, command);
  };
  const assertPasses = async () => {
    const { code, stderr } = await tryUpgrade(manager, '--check');
    assert.equal(code, 0, stderr);
    return stderr;
  };
  const state = () =>
    Promise.all(['/shoal/settings', '/services'].map(async (path) => (await api(manager, 'GET', path)).body));

  function useCluster(): () => Lab {
    const lab = useTestLab(2, { installation });
    before(async () => {
      [manager, worker] = lab().hosts as [Host, Host];
      await shell(manager, `shoal swarm init --defaults 0.3 ${relaxedHeartbeat}`);
      const token = await shell(manager, 'shoal swarm join-token -q worker');
      await shell(worker, `shoal swarm join --token ${token} ${manager.address}:2377`);
      const route = '--label shoal.http.host=web.test --label shoal.http.certificate=off';
      await shell(manager, `shoal service create --name web --mode global -p 8080:80 ${route} shoal/web:1`);
      await shell(
        manager,
        `echo http://${manager.address}:8080/ | shoal notify add --format webhook --url-file - hook`,
      );
    });

    return lab;
  }

  describe('that keeps those defaults until the upgrade', () => {
    const lab = useCluster();

    it('passes with a route, a port and a receiver, and names the settings that change', async () => {
      assert.match(await assertPasses(), /^The upgrade changes these settings .*volume-on-loss.*firewall-match/m);
    });

    it('stops for a drained node, whose rules and environment it cannot read, with commands that show them', async () => {
      await shell(manager, `shoal node update --availability drain ${worker.name}`);
      const refusal = await refusalOf(manager, '--check');
      await shell(manager, `shoal node update --availability active ${worker.name}`);
      assert.match(refusal, new RegExp(`The rules of ${worker.name} could not be read`));
      assert.match(refusal, new RegExp(`The environment of ${worker.name} could not be read`));
      assert.equal(commandsIn(refusal)[0], listUserRules);
      assert.match(await shell(worker, listUserRules), /^-A DOCKER-USER /);
    });

    it("stops for a proxy of the worker's daemon and a chosen old value, until its advice is followed", async () => {
      await worker.signalDaemon('SIGTERM');
      process.env.https_proxy = `http://user:secret@${manager.address}:3128`;
      await worker.startDaemon().finally(() => delete process.env.https_proxy);
      await shell(manager, 'shoal swarm update --http-default-port fixed');
      await eventually(async () =>
        (await shell(manager, 'shoal node ls')).includes('Down') ? 'a node is down' : undefined,
      );

      const refusal = await refusalOf(manager);
      assert.match(refusal, new RegExp(`A proxy is set on ${worker.name}\\.`));
      assert.doesNotMatch(refusal, /secret/);
      assert.match(refusal, /You have chosen --http-default-port fixed/);
      await followAdvice(refusal);
      await assertPasses();
    });

    describe("with a rule for a container's port in DOCKER-USER on the worker", () => {
      const rule = (port: number) => `DOCKER-USER -p tcp -m tcp --dport ${port} -j DROP`;
      const isServed = async (host: Host) => (await getFromClient(lab(), host.address, 8080)) !== undefined;
      let refusal: string;
      before(() => shell(worker, `iptables -I ${rule(80)}`));

      it('refuses to upgrade that worker first, even with --force', async () => {
        assert.match(await refusalOf(worker, '--force'), /its own firewall rules .*--ctorigdstport/s);
      });

      it('refuses at the first manager, also with --all --force, and changes nothing', async () => {
        const before = await state();
        refusal = await refusalOf(manager);
        assert.ok(refusal.includes(`${worker.name}: -A ${rule(80)}`), refusal);
        assert.match(refusal, /Install 0\.5\.0 on this node again before anything restarts its daemon/);
        assert.match(await refusalOf(manager, '--all', '--force', '--yes'), /--force does not ignore this/);
        const args = ['lab', 'install', '--name', lab().layout.name, '--restart', packageRoot()];
        assert.match((await shoal(manager, ...args)).stderr, /--dport 80 /);
        assert.deepEqual(await state(), before);
      });

      it('upgrades both nodes once its advice is followed, and the port stays closed', async () => {
        assert.match(refusal, /ON EVERY NODE/);
        for (const host of [manager, worker]) await shell(host, `iptables -I ${rule(8080)}`);
        await followAdvice(refusal);
        await shell(worker, `iptables -D ${rule(80)}`);
        await upgrade(manager);
        await upgrade(worker);
        assert.deepEqual([await isServed(manager), await isServed(worker)], [false, false]);
        await shell(manager, `iptables -D ${rule(8080)}`);
        await eventually(async () => ((await isServed(manager)) ? undefined : 'the manager does not serve'));
        assert.equal(await isServed(worker), false);
      });
    });
  });

  describe('whose daemons are replaced without the check', () => {
    const lab = useCluster();
    const isServed = async (host: Host) => (await getFromClient(lab(), host.address, 8080)) !== undefined;
    const oldRule = 'DOCKER-USER -p tcp -m tcp --dport 80 -j DROP';
    async function assertClosed(): Promise<void> {
      assert.deepEqual([await isServed(manager), await isServed(worker)], [false, false]);
    }
    const workerIsReady = () =>
      eventually(async () => (await api<{ Ready: boolean }>(worker, 'GET', '/shoal/daemon')).body.Ready, 'it is ready');
    before(async () => {
      await shell(manager, `shoal service update -q --constraint-add node.role==worker web`);
      await eventually(async () => ((await isServed(manager)) && (await isServed(worker)) ? undefined : 'not served'));
      await shell(worker, `iptables -I ${oldRule}`);
      await assertClosed();
    });

    it('keeps the rule of a worker with 0.5.0 in effect when the manager has migrated the cluster', async () => {
      await replaceDaemon(manager, packageRoot());
      await eventually(async () => (await swarmOf(manager)).FeatureLevel?.Level === newestLevel, 'the newest level');
      await replaceDaemon(worker, installation); // it then has its table from the new manager
      await workerIsReady();
      await assertClosed();
    });

    it('stops on that worker after a reboot, when only the manager can tell what the rule has matched', async () => {
      await worker.signalDaemon('SIGTERM');
      await shell(worker, 'nft delete table ip shoal');
      assert.match(await refusedStart(worker), /this node was not upgraded/);
      await assertClosed();
      await replaceDaemon(worker, installation);
      await workerIsReady();
      await assertClosed();
    });

    it('does not start on that worker until its advice is followed, and the port stays closed', async () => {
      await assert.rejects(replaceDaemon(worker, packageRoot()));
      const log = readFileSync(worker.daemonLog, 'utf8');
      const refusal = log.slice(log.lastIndexOf('this node was not upgraded'));
      assert.ok(refusal.includes(`-A ${oldRule}`), log);
      await assertClosed();

      const match = /-m conntrack .*PUBLISHED_PORT/.exec(refusal)![0].replace('PUBLISHED_PORT', '8080');
      const newRule = oldRule.replace('--dport 80', match);
      for (const host of [manager, worker]) await shell(host, `iptables -I ${newRule}`);
      await shell(worker, `iptables -D ${oldRule}`);
      await assertClosed(); // by the nftables rules that 0.5.0 has left
      await shell(worker, commandsIn(refusal)[0]!);
      await worker.startDaemon();
      await workerIsReady();
      await assertClosed();
      await shell(manager, `iptables -D ${newRule}`);
      await eventually(async () => ((await isServed(manager)) ? undefined : 'the manager does not serve'));
    });

    it('starts unconfirmed after a reboot, if the manager says that its rules match the published port', async () => {
      await worker.signalDaemon('SIGTERM');
      const checkedFile = commandsIn(readFileSync(worker.daemonLog, 'utf8'))
        .find((one) => one.startsWith('touch '))!
        .slice(6);
      await shell(worker, `iptables -I ${oldRule}; rm ${checkedFile}; nft delete table ip shoal`);
      await worker.startDaemon();
      await workerIsReady();
      const levels = () =>
        shell(manager, 'shoal node ls -q | xargs shoal node inspect -f "{{json .Description.Engine.Labels}}"');
      await eventually(async () =>
        (await levels()).includes(`"${previousLevel}"`) ? 'a node is held back' : undefined,
      );
      await shell(worker, `test -e ${checkedFile}`);
      assert.equal(await isServed(worker), false);
    });
  });

  describe('where the advice adopts the defaults of 0.5', () => {
    const lab = useCluster();

    it('stops for a NAT that replaces the source of tunnel packets', async () => {
      const chain = 'type filter hook postrouting priority 300; udp dport 4789 ip saddr set 10.99.0.77;';
      await shell(worker, `nft 'table ip own { chain rules { ${chain} }; }'`);
      assert.match(await refusalOf(manager, '--check'), new RegExp(`^${worker.name} would be cut off`, 'm'));
      await shell(worker, 'nft delete table ip own');
    });

    it('stops for a wide allow list and a port that bypasses it, until its advice is followed', async () => {
      await shell(manager, 'shoal service update -d --label-add shoal.http.allow=10.0.0.0/8 web');
      const refusal = await refusalOf(manager);
      assert.match(refusal, /An IP allow list/);
      assert.match(refusal, /^web publishes a port to everyone/m);
      await followAdvice(refusal);
      await assertPasses();
      assert.equal(await getFromClient(lab(), manager.address, 8080), undefined);
    });
  });

  describe('with a wide allow list, whose daemons are replaced without the check', () => {
    useCluster();
    const filtersTunnel = async (host: Host) => (await shell(host, 'nft list table ip shoal')).includes('tunnel_input');
    before(() => shell(manager, 'shoal service update -d --label-add shoal.http.allow=10.0.0.0/8 web'));

    it('leaves the tunnel of an upgraded worker open to any source, and still finds a NAT from the manager', async () => {
      await replaceDaemon(worker, packageRoot());
      await eventually(
        async () => (await api<{ Ready: boolean }>(worker, 'GET', '/shoal/daemon')).body.Ready,
        'it is ready',
      );
      const chain = 'type filter hook postrouting priority 300; udp dport 4789 ip saddr set 10.99.0.77;';
      await shell(manager, `nft 'table ip own { chain rules { ${chain} }; }'`);
      assert.match(await refusalOf(manager, '--check'), new RegExp(`^${manager.name} would be cut off`, 'm'));
      await shell(manager, 'nft delete table ip own');
      assert.equal(await filtersTunnel(worker), false);
    });

    it('stops on the manager with the cluster unchanged, and migrates once the owner has confirmed', async () => {
      const before = await state();
      const log = await refusedStart(manager);
      assert.match(log, /the cluster was not upgraded.*allow lists of web /s);
      await replaceDaemon(manager, installation);
      await eventually(async () => (await api(manager, 'GET', '/shoal/settings')).status === 200, '0.5.0 leads again');
      assert.deepEqual(await state(), before);

      await shell(manager, commandsIn(log).at(-1)!);
      await replaceDaemon(manager, packageRoot());
      await eventually(async () => (await swarmOf(manager)).FeatureLevel?.Level === newestLevel, 'the newest level');
      await eventually(() => filtersTunnel(worker), 'the worker accepts only nodes');
    });
  });
});
