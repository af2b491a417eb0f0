import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { daemonVersion } from '../../src/lab/http.js';
import { newestLevel, versionOfLevel } from '../../src/model/feature-level.js';
import { packageRoot } from '../../src/model/package-root.js';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, relaxedHeartbeat, useTestLab } from '../helpers/lab.js';
import { converged, leaderOf, nodesOf, nodesReady } from '../helpers/service.js';
import { changeNode, tryChangeNode } from '../helpers/upgrades/change-node.js';
import { useInFull } from '../helpers/upgrades/cluster-in-use.js';
import { managersAgree } from '../helpers/upgrades/managers-agree.js';
import { previousRelease as release, useRelease } from '../helpers/upgrades/releases.js';
import { underLoad as changeUnderLoad } from '../helpers/upgrades/under-load.js';
import { swarmOf, upgrade } from '../helpers/upgrades/upgrade-node.js';

const port = 8080;

describe(`an upgrade from ${release.version}`, function () {
  this.timeout(300_000);
  const older = useRelease(release);
  const newer = packageRoot();
  const lab = useTestLab(5, { installation: older });
  const host = (index: number) => lab().host(String(index));
  let managers: Host[] = [];
  let workers: Host[] = [];
  const members = () => [...managers, ...workers];
  const leader = () => leaderOf(managers, managers[0]!);
  const followers = async () => {
    const leading = await leader();
    return managers.filter((each) => each !== leading) as [Host, Host, ...Host[]];
  };
  const joinAs = async (target: Host, role: 'manager' | 'worker') => {
    const via = managers[0]!;
    const token = await dockerOutput(via, 'swarm', 'join-token', '-q', role);
    await dockerOutput(target, 'swarm', 'join', '--token', token, `${via.address}:2377`);
    (role === 'manager' ? managers : workers).push(target);
    await nodesReady(via, members().length);
  };
  const promote = async (target: Host) => {
    await changeNode(managers[0]!, target, 'promote');
    workers = workers.filter((each) => each !== target);
    managers.push(target);
    await hasRole(target, 'reachable');
  };
  const demote = async (target: Host) => {
    managers = managers.filter((each) => each !== target);
    workers.push(target);
    await changeNode(managers[0]!, target, 'demote');
    await hasRole(target, undefined);
  };
  const hasRole = (target: Host, reachability: string | undefined) =>
    eventually(async () => {
      const node = (await nodesOf(managers[0]!)).find(({ Description }) => Description.Hostname === target.name);
      if ((await swarmOf(target)).ControlAvailable !== (reachability !== undefined))
        return `${target.name} has its former role`;
      return node?.ManagerStatus?.Reachability === reachability ? undefined : `${target.name}: ${JSON.stringify(node)}`;
    });

  /** Restarts the daemon without `shoal upgrade`. */
  const restart = async (target: Host, whileAway?: () => Promise<unknown>) => {
    await target.signalDaemon('SIGTERM');
    await whileAway?.();
    await target.startDaemon();
    await eventually(async () => {
      const { LocalNodeState: state, Error: reason } = await swarmOf(target);
      return state === 'active' ? undefined : `${target.name}: ${reason}`;
    });
    await nodesReady(managers.includes(target) ? target : managers[0]!, members().length);
  };
  /** The daemon starts once another manager leads: one that is back during the election may win it. */
  const restartLeader = (target: Host) => {
    const others = managers.filter((each) => each !== target);
    return restart(target, () => leaderOf(others, others[0]!));
  };
  const downgrade = async (target: Host) => {
    await target.install(older);
    await restart(target);
    assert.equal(await daemonVersion(target.apiSocket), release.version);
  };

  /** Makes the change while clients write and request. Only the restart of a leader may cause elections: one, or more if votes are split. */
  const underLoad = async (restartsLeader: boolean, change: () => Promise<void>) => {
    const elections = await changeUnderLoad({ lab: lab(), managers: () => managers, members: members(), port }, change);
    assert.equal(elections > 0, restartsLeader, `${elections} elections`);
    await managersAgree(lab(), managers);
  };

  before(async () => {
    await dockerOutput(host(1), 'swarm', 'init', relaxedHeartbeat);
    managers = [host(1)];
    await joinAs(host(2), 'manager');
    await joinAs(host(3), 'manager');
    await joinAs(host(4), 'worker');
    const ports = ['-p', `${port}:80`, '--replicas', '4'];
    await dockerOutput(host(1), 'service', 'create', '-d', '--name', 'web', ...ports, 'shoal/web:1');
    await converged(host(1), 'web', 4);
  });

  it('can be undone before the last manager', async () => {
    const changed = await followers();
    await underLoad(false, async () => {
      for (const each of changed) await upgrade(each);
    });
    await underLoad(false, async () => {
      for (const each of changed) await downgrade(each);
    });
  });

  it('survives a power cut in the middle of a restart', async () => {
    const [target] = await followers();
    await target.install(newer);
    await target.signalDaemon('SIGKILL');
    const started = target.startDaemon().catch(() => {});
    await eventually(async () => ((await target.isDaemonUp()) ? undefined : 'not started'));
    await target.crash();
    await started;
    await target.start();
    await nodesReady(target, members().length);
    await converged(target, 'web', 4);
    await managersAgree(lab(), managers);
  });

  it('can stop half-way while the cluster is used in full, led by an older manager', async () => {
    await underLoad(false, () => upgrade(host(4)));
    const old = await leader();
    const [first, second] = await followers();
    await upgrade(first);
    await upgrade(second);
    await dockerOutput(old, 'swarm', 'update', '--snapshot-interval', '20');
    await useInFull(lab(), [old, first], host(4));
    await promote(host(4)); // gets a snapshot from an older leader
    await managersAgree(lab(), managers);
  });

  it('can stop half-way while the cluster is used in full, led by a newer manager', async () => {
    const old = await leader();
    const [first, second] = await followers();
    await restartLeader(old);
    assert.notEqual(await leader(), old);
    await joinAs(host(5), 'manager'); // gets a snapshot from a newer leader
    await useInFull(lab(), [old, first], host(5));
    await managersAgree(lab(), managers);

    // With one newer manager left, an older one leads next.
    await demote(second);
    await demote(host(4));
    if ((await leader()) === first) await restartLeader(first);
    await promote(second);
    await managersAgree(lab(), managers);
    const { Level, HeldBackBy } = (await swarmOf(first)).FeatureLevel!;
    assert.deepEqual([Level, HeldBackBy.sort()], [release.featureLevel, [old.name, host(5).name].sort()]);
  });

  it('raises the feature level after the last manager, which leads', async () => {
    const last = await leader();
    assert.equal(await daemonVersion(last.apiSocket), release.version);
    await underLoad(true, async () => {
      for (const each of managers) {
        if (each !== last && (await daemonVersion(each.apiSocket)) === release.version) await upgrade(each);
      }
      await upgrade(last);
      await eventually(async () => {
        const { Level } = (await swarmOf(last)).FeatureLevel!;
        return Level === newestLevel ? undefined : `the feature level is ${Level}`;
      });
    });
  });

  it('keeps the state of a manager that wakes up with the older version, until that is upgraded', async () => {
    const [target] = await followers();
    await target.signalDaemon('SIGTERM');
    await target.install(older);
    const before = filesOf(target);
    await target.startDaemon();
    await eventually(async () => {
      const { Error: reason } = await swarmOf(target);
      return reason.includes(`needs shoal ${versionOfLevel(newestLevel)} or newer`)
        ? undefined
        : `its error is ${reason}`;
    });
    await target.signalDaemon('SIGTERM');
    assert.deepEqual(filesOf(target), before);
    await target.install(newer);
    await restart(target);
    await managersAgree(lab(), managers);
  });

  it('leaves workers for later, and takes new ones of either version', async () => {
    const [via, target] = [managers[0]!, host(4)];
    await dockerOutput(target, 'swarm', 'leave');
    await eventually(async () => (await docker(via, 'cluster', 'node', 'rm', target.name)).stderr || undefined);
    workers = [];
    await target.install(older);
    await target.signalDaemon('SIGTERM');
    await target.startDaemon();
    await joinAs(target, 'worker');
    const { stderr } = await tryChangeNode(via, target, 'promote');
    assert.match(stderr, new RegExp(`managers need shoal ${versionOfLevel(newestLevel)} or newer`));
    await dockerOutput(via, 'service', 'update', '-d', '--force', 'web');
    await converged(via, 'web', 4, ({ Spec }) => Spec.ForceUpdate === 1);
    await underLoad(false, () => upgrade(target));
    await promote(target);
  });

  const filesOf = (target: Host) => {
    const folder = lab().layout.host(target.index).stateDirectory;
    const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
    return new Map(files.map(({ parentPath, name }) => [name, readFileSync(join(parentPath, name), 'hex')]));
  };
});
