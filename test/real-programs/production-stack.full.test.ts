import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { shoalCommand } from '../../src/lab/hosts/daemon-command.js';
import type { Host } from '../../src/lab/hosts/host.js';
import { run } from '../../src/lab/run.js';
import { packageRoot } from '../../src/model/package-root.js';
import { eventually } from '../helpers/eventually.js';
import { api, dockerOutput, formCluster, shoalOutput, useTestLab } from '../helpers/lab.js';
import {
  databasePassword,
  StackOwner,
  sites,
  sitesAnswer,
  stackFile,
  underRequests,
} from '../helpers/real-programs/production-stack.js';
import { converged, type ListedTask, nodesOf, nodesReady, runningOf, tasksOf } from '../helpers/service.js';
import { previousRelease as release, useRelease } from '../helpers/upgrades/releases.js';

/** Traefik's interval and a little: only then would a proxy that has lost its socket, or a task too early, show. */
const nextPoll_ms = 17_000;

describe('the production stack on three hosts, behind the real Traefik with its defaults', function () {
  this.timeout(600_000);
  this.bail(true);
  const lab = useTestLab(3, { installation: useRelease(release) });
  const host = (index: number) => lab().host(String(index));
  let folder: string;
  let owner: StackOwner;
  const replicas = { shop: 3, blog: 3 };
  let rows = 0;
  let requests = 0;

  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'shoal-production-'));
    owner = new StackOwner(host(1).apiSocket, folder);
    await formCluster(lab(), 3);
    await nodesReady(host(1), 3);
    await owner.prepare(lab().hosts);
    await owner.deploy(0); // for its registry. Tasks that wait for version 1 would start from the local build, before it is pushed
    await owner.publish(1);
    await owner.deploy(1);
    await sitesSettled(host(1), hasPublished(1));
    await isWhole(host(1), 3);
    await sitesAnswer(lab(), lab().hosts, 1);
    await pause(nextPoll_ms); // all three proxies know of all tasks
    await query('create table visits (at timestamptz default now())');
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  const pause = (time_ms: number) => new Promise((resolve) => setTimeout(resolve, time_ms));
  const hasPublished = (version: number) => (task: ListedTask) =>
    task.Spec.ContainerSpec.Image.includes(`/site:${version}@sha256:`);

  /** Waits until the sites have their replicas, and no other task of theirs runs. */
  async function sitesSettled(via: Host, isRight?: (task: ListedTask) => boolean): Promise<void> {
    for (const site of sites) {
      await eventually(async () => {
        const alive = (await tasksOf(via, `production_${site}`)).filter(({ Status }) => Status.State === 'running');
        const right = alive.filter((task) => task.DesiredState === 'running' && (isRight?.(task) ?? true));
        const isSettled = alive.length === replicas[site] && right.length === alive.length;
        return isSettled ? undefined : `${site}: ${alive.length} tasks run, ${right.length} as they should`;
      }, 300_000);
    }
  }

  async function isWhole(via: Host, proxies: number): Promise<void> {
    await converged(via, 'production_proxy', proxies);
    for (const name of ['db', 'registry']) await converged(via, `production_${name}`, 1);
    await sitesSettled(via);
    await eventually(() => query('select 1').then(() => undefined)); // nodes learn of a task after the managers
  }

  /** Asks the database by its name, with the secret's password. */
  async function query(sql: string): Promise<string> {
    const [task] = await runningOf(host(1), 'production_db');
    const psql = ['psql', '-h', 'db', '-U', 'postgres', '-Atc', sql];
    const container = `production_db.1.${task!.ID}`;
    const node = (await nodesOf(host(1))).find(({ ID }) => ID === task!.NodeID)!;
    const where = lab().host(node.Description.Hostname);
    return dockerOutput(where, 'exec', '-e', `PGPASSWORD=${databasePassword}`, container, ...psql);
  }

  /** Makes the change under requests to the hosts. None may fail, and the database must have all its rows afterwards. */
  async function losesNothing(hosts: readonly Host[], change: () => Promise<void>): Promise<void> {
    await query('insert into visits default values');
    rows += 1;
    const result = await underRequests(lab(), hosts, change);
    requests += result.requests;
    assert.deepEqual(result.errors, []);
    assert.equal(await query('select count(*) from visits'), String(rows));
  }

  const nodeIDOf = async (target: Host) =>
    (await api<{ Swarm: { NodeID: string } }>(target, 'GET', '/info')).body.Swarm.NodeID;

  /** As systemd does: it says that the machine is stopping, and ends the daemon before all else. */
  async function shutDown(target: Host): Promise<void> {
    const systemctl = '/usr/local/sbin/systemctl';
    const script = `mkdir -p /run/systemd/system && mount -t tmpfs none /usr/local/sbin &&
      printf '#!/bin/sh\\necho stopping\\n' >${systemctl} && chmod +x ${systemctl}`;
    const { code, stderr } = await target.exec(['sh', '-c', script]);
    assert.equal(code, 0, stderr);
    await target.stop();
  }

  it(`loses no request while Shoal is upgraded from ${release.version}, and replaces no task`, () =>
    losesNothing(lab().hosts, async () => {
      const tasks = () => dockerOutput(host(1), 'stack', 'ps', '-q', '--filter=desired-state=running', 'production');
      const before = await tasks();
      for (const each of lab().hosts) {
        await each.install(packageRoot());
        const { code, stderr } = await each.exec(['shoal', 'upgrade', '--quiet']);
        assert.equal(code, 0, `${each.name}: ${stderr}`);
      }
      await pause(nextPoll_ms);
      assert.equal(await tasks(), before, await dockerOutput(host(1), 'stack', 'ps', '--no-trunc', 'production'));
    }));

  it('loses none in rolling updates of both orders, deployed by the other client', async () => {
    await owner.publish(2);
    await losesNothing(lab().hosts, async () => {
      const deploy = ['stack', 'deploy', '--detach', '--with-registry-auth', '-c', stackFile, 'production'];
      const [program = '', ...args] = shoalCommand('-H', `unix://${host(1).apiSocket}`, ...deploy);
      await run(program, args, { env: { ...owner.environment, VERSION: '2' } });
      await sitesSettled(host(1), hasPublished(2));
      await sitesAnswer(lab(), lab().hosts, 2);
    });
  });

  it('loses none while a site is scaled down', () =>
    losesNothing(lab().hosts, async () => {
      replicas.blog = 2;
      await dockerOutput(host(1), 'service', 'scale', '--detach', 'production_blog=2');
      await sitesSettled(host(1));
    }));

  it('loses none while a node is drained, and returns', () =>
    losesNothing(lab().hosts, async () => {
      const nodeID = await nodeIDOf(host(3));
      await dockerOutput(host(1), 'node', 'update', '--availability', 'drain', nodeID);
      await sitesSettled(host(1), ({ NodeID }) => NodeID !== nodeID);
      const containers = () => dockerOutput(host(3), 'ps', '--format', '{{.Names}}');
      await eventually(async () => (await containers()).replace(/^shoal-copier-protection-\w+$/m, '') || undefined);
      await dockerOutput(host(1), 'node', 'update', '--availability', 'active', nodeID);
      await isWhole(host(1), 3);
    }));

  it('loses none while tasks move to that node', () =>
    losesNothing(lab().hosts, async () => {
      const nodeID = await nodeIDOf(host(3));
      await shoalOutput(host(1), 'swarm', 'update', '--rebalance', 'on');
      await eventually(async () =>
        (await runningOf(host(1), 'production_shop')).some(({ NodeID }) => NodeID === nodeID)
          ? undefined
          : 'none moved',
      );
      await shoalOutput(host(1), 'swarm', 'update', '--rebalance', 'off');
      await sitesSettled(host(1));
    }));

  for (const index of [1, 2, 3]) {
    it(`loses none at the other hosts while host ${index} is rebooted, without a drain`, async () => {
      const others = lab().hosts.filter((each) => each !== host(index));
      await losesNothing(others, async () => {
        await shutDown(host(index));
        await host(index).start();
        await nodesReady(host(index), 3);
        await isWhole(others[0]!, 3);
        await sitesAnswer(lab(), [host(index)], 2);
      });
    });
  }

  it('has answered more than 10,000 requests in all that', () => assert.ok(requests > 10_000, `${requests} requests`));

  it('answers every request again after a power cut of the host with the database', async () => {
    const [{ NodeID }] = (await runningOf(host(1), 'production_db')) as [ListedTask];
    const target = lab().host((await nodesOf(host(1))).find(({ ID }) => ID === NodeID)!.Description.Hostname);
    const others = lab().hosts.filter((each) => each !== target);
    await underRequests(lab(), others, async () => {
      await target.crash();
      await nodesReady(others[0]!, 2);
      await target.start();
      await nodesReady(target, 3);
      await isWhole(target, 3);
      await pause(nextPoll_ms);
    });
    await losesNothing(lab().hosts, async () => {
      await pause(3_000);
    });
  });
});
