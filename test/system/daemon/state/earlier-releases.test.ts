import assert from 'node:assert/strict';
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { storedLevelOf } from '../../../../src/migrations/store-rules.js';
import { previousLevel } from '../../../../src/model/feature-level.js';
import { subnetsOf } from '../../../../src/model/network/subnets.js';
import { Daemons } from '../../../helpers/daemons.js';
import { eventually } from '../../../helpers/eventually.js';
import { fixturesDirectory, loadStore } from '../../../helpers/upgrades/stored-state.js';

describe('a state directory of an earlier release', () => {
  const daemons = new Daemons();
  afterEach(() => daemons.close());

  for (const format of readdirSync(fixturesDirectory).filter((name) => /^(format|level)-/.test(name))) {
    it(`opens whole: ${format}`, async () => {
      const level = Number(format.split('-')[1]);
      const stored = await loadStore(join(fixturesDirectory, format), 'snapshot and log');
      assert.equal(storedLevelOf(stored.cluster()!), level);
      const options = await daemons.options();
      const { stateDirectory, listenAddress } = options;
      cpSync(join(fixturesDirectory, format), stateDirectory, { recursive: true });
      // The cluster port of the machine that it was made on is not here.
      const file = join(stateDirectory, 'node.json');
      writeFileSync(file, readFileSync(file, 'utf8').replaceAll('10.99.0.11:2377', listenAddress), { mode: 0o600 });

      const daemon = await daemons.start(options);
      await eventually(() => daemon.local().state === 'active', `the manager serves (${daemon.local().error})`);
      const view = await daemon.manager()!.read();
      assert.equal(view.cluster()!.Spec!.Labels['shoal.task-ports'], undefined, 'the first read is migrated');
      assert.ok(view.cluster()!.FeatureLevel >= previousLevel);
      const named = <T extends { Spec: { Name: string } | null }>(objects: Iterable<T>) =>
        new Map([...objects].map((object) => [object.Spec!.Name, object]));

      const services = named(view.list('Service'));
      assert.deepEqual([...services.keys()].sort(), [...named(stored.list('Service')).keys()].sort());
      const { Spec, Endpoint } = services.get('web')!;
      assert.deepEqual(Spec!.Labels, { 'shoal.lb.sticky': 'ip', n: '6' });
      assert.deepEqual(Spec!.TaskTemplate!.ContainerSpec!.Env, ['A=1', 'B=2']);
      assert.equal(Endpoint!.Ports[0]!.PublishedPort, 8080);
      // Fields that came with a level.
      const Resources = Spec!.TaskTemplate!.Resources;
      assert.deepEqual(
        [Resources?.SwapBytes, Resources?.MemorySwappiness],
        level >= 3 && format !== 'format-3' ? [32 * 1024 * 1024, 30] : [undefined, undefined],
      );
      const networks = named(view.list('Network'));
      assert.deepEqual([...networks.keys()].sort(), [
        'back',
        ...(level >= 6 ? ['forum_default'] : []),
        ...(level >= 4 ? ['lan', 'shop_default'] : []),
        'six',
      ]);
      assert.equal(subnetsOf(networks.get('six')!).length, 2);
      assert.equal(Buffer.from(named(view.list('Secret')).get('password')!.Spec!.Data).toString(), 'hunter2');
      assert.equal(Buffer.from(named(view.list('Config')).get('site')!.Spec!.Data).toString(), 'worker_processes 1;\n');
      const node = view.get('Node', daemon.local().nodeID);
      assert.deepEqual(node!.Spec!.Labels, { disk: 'ssd' });
    });
  }
});
