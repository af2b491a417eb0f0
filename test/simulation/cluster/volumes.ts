import assert from 'node:assert/strict';
import { complete } from '../../../src/model/encoding/codec.js';
import { withStoredDefaults } from '../../../src/model/service/spec-defaults.js';
import { nameOfVolume } from '../../../src/model/volume/storage.js';
import type { View } from '../../../src/store/view.js';
import type { World } from '../world.js';
import type { Host } from './hosts/host.js';
import { ScriptedScenario } from './scripted-scenario.js';

const nfs = { type: 'nfs', device: ':/export' };

/** Volumes come and go at the engines while leaders change. Then the database's engine comes back without its disk, and later with it. */
class VolumesScenario extends ScriptedScenario {
  /** The host whose engine has lost its volumes. */
  private withoutDisk: Host | undefined;

  async run() {
    const { cluster, world } = this;
    await cluster.found();
    for (const { engine } of cluster.hosts) engine.volumes.ofImages.set('db', ['/scratch']);
    for (const { engine } of cluster.hosts.slice(1)) engine.volumes.create({ Name: 'files', Options: nfs });
    await this.pass(2_000);
    await this.createMounting('web', 'files');
    await this.createMounting('db', 'data');
    for (let step = 0; step < 20; step++) {
      const { volumes } = this.oneOf(cluster.hosts).engine;
      const Name = `spare${world.between(1, 3)}`;
      if (volumes.all.has(Name)) volumes.remove(Name);
      else volumes.create({ Name });
      if (step === 10) await this.restartLeader();
      await this.pass(world.between(0, 300));
    }
    await this.pass(10_000);
    this.checkReports();

    const home = cluster.hosts.find(({ engine }) => engine.volumes.all.has('data'))!;
    const data = home.engine.volumes.all.get('data')!;
    home.engine.crash('killed');
    await this.pass(world.between(0, 20_000));
    home.engine.volumes.all.delete('data');
    this.withoutDisk = home;
    home.engine.restart();
    await this.pass(40_000);
    assert.match(this.newestTask('db').Status!.Err, /the volume data has disappeared/);
    assert.equal(this.newestTask('web').Status!.State, 'running');

    home.engine.crash('killed');
    this.withoutDisk = undefined;
    home.engine.volumes.all.set('data', data);
    home.engine.restart();
    await this.pass(40_000);
    assert.deepEqual([this.newestTask('db').NodeID, this.newestTask('db').Status!.State], [home.nodeID, 'running']);
    this.checkReports();
    return { trace: cluster.trace.digest(), volumes: cluster.leader!.view!.count('Volume') };
  }

  protected check(_view: View): void {
    for (const host of this.cluster.hosts) {
      const { all } = host.engine.volumes;
      assert.ok(this.withoutDisk === undefined || !all.has('data'), `an empty volume was created on ${host.nodeID}`);
      assert.deepEqual(all.get('files')?.Options ?? nfs, nfs, `a local volume stands in for NFS on ${host.nodeID}`);
    }
  }

  private checkReports(): void {
    for (const { nodeID, engine } of this.cluster.hosts) {
      const volumes = [...this.cluster.leader!.view!.volumesOfNode(nodeID)];
      // An alias is a second name, and must lead to a volume of the engine.
      for (const { Alias, Name } of volumes.map(({ Description }) => Description!))
        assert.ok(!Alias || engine.volumes.all.has(Alias.Volume), `${Name} on ${nodeID} is an alias of nothing`);
      const stored = volumes.filter(({ Description }) => !Description?.Alias).map(nameOfVolume);
      assert.deepEqual(stored.sort(), [...engine.volumes.all.keys()].sort(), `the volumes of ${nodeID}`);
    }
  }

  private createMounting(Name: string, Source: string): Promise<void> {
    const ContainerSpec = { Image: Name, Mounts: [{ Type: 'volume', Source, Target: '/data' }] };
    const Spec = withStoredDefaults(complete('ServiceSpec', { Name, TaskTemplate: { ContainerSpec } }));
    return this.propose(() => [{ Action: 'create', Service: { ID: Name.padEnd(25, '0'), Spec } }]);
  }

  private newestTask(name: string) {
    const tasks = [...this.cluster.leader!.view!.tasksOfService(this.stored(name).ID)];
    return tasks.sort((a, b) => b.CreatedIndex - a.CreatedIndex)[0]!;
  }
}

export function simulateVolumes(world: World) {
  return new VolumesScenario(world).run();
}
