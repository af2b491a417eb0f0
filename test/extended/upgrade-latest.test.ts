import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import { newestLevel } from '../../src/model/feature-level.js';
import { eventually } from '../helpers/eventually.js';
import { formCluster, useTestLab } from '../helpers/lab.js';
import { converged, createService, leaderOf, nodesReady, webSpec } from '../helpers/service.js';
import { managersAgree } from '../helpers/upgrades/managers-agree.js';
import { previousRelease as release, useRelease } from '../helpers/upgrades/releases.js';
import { underLoad } from '../helpers/upgrades/under-load.js';
import { swarmOf, upgrade } from '../helpers/upgrades/upgrade-node.js';

const port = 8080;

// The path of the upgrade guide. Downgrades, crashes and role changes are in upgrade.full.test.ts.
describe(`an upgrade from the latest release, ${release.version}, under load`, function () {
  this.timeout(300_000);
  const lab = useTestLab(4, { installation: useRelease(release) });
  const managers = () => lab().hosts.slice(0, 3);
  const countElections = (change: () => Promise<void>) =>
    underLoad({ lab: lab(), managers, members: lab().hosts, port }, change);
  const runningContainers = async () =>
    (await converged(leader, 'web', 4)).map(({ Status }) => Status.ContainerStatus!.ContainerID).sort();
  let leader: Host;
  let containers: string[];

  before(async () => {
    await formCluster(lab(), 3);
    await nodesReady(managers()[0]!, 4);
    leader = await leaderOf(managers(), managers()[0]!);
    await createService(
      leader,
      webSpec('web', 4, { EndpointSpec: { Ports: [{ PublishedPort: port, TargetPort: 80 }] } }),
    );
    containers = await runningContainers();
  });

  it('keeps the leader and the feature level while the followers are upgraded', async () => {
    const followers = managers().filter((each) => each !== leader);
    const elections = await countElections(async () => {
      for (const each of followers) await upgrade(each);
    });
    assert.equal(elections, 0);
    await managersAgree(lab(), managers());
    const { Level, HeldBackBy } = (await swarmOf(followers[0]!)).FeatureLevel!;
    assert.deepEqual([Level, HeldBackBy], [release.featureLevel, [leader.name]]);
  });

  it('raises the feature level after the leader, and ends with the worker without replacing a container', async () => {
    await countElections(async () => {
      await upgrade(leader);
      await eventually(async () => {
        const { Level } = (await swarmOf(leader)).FeatureLevel!;
        return Level === newestLevel ? undefined : `the feature level is ${Level}`;
      });
      await upgrade(lab().host('4'));
    });
    await managersAgree(lab(), managers());
    assert.deepEqual(await runningContainers(), containers);
  });
});
