import assert from 'node:assert/strict';
import { imageProblems } from '../../../../src/features/image-updates/report/problems.js';
import { app, FollowingCluster } from '../../../helpers/image-updates/following-cluster.js';

const hour_ms = 3_600_000;

import { argumentsIn } from '../../../helpers/suggested-commands.js';

describe('the trial of a newer image', () => {
  let cluster: FollowingCluster;
  beforeEach(async () => {
    cluster = await new FollowingCluster(1).start();
    cluster.push('1.0.0');
  });
  afterEach(() => cluster.api.stop());

  const create = async (flags: string) => {
    await cluster.run(`service create -d --name web --image-follow patch ${flags} ${app}:1.0.0`);
    cluster.check();
    cluster.started.length = 0;
  };
  const pass = (hours: number) => {
    cluster.clock.skip(hours * hour_ms);
    cluster.live(1);
  };
  const state = () => [cluster.build, cluster.verdict.code];
  const problems = () => imageProblems(cluster.store, cluster.clock.now()).map(({ Code }) => Code);
  const failPulls = () => {
    cluster.isUnavailable = (image) => !image.includes(':1.0.0');
  };
  const allowPulls = () => {
    cluster.isUnavailable = () => false;
  };

  describe('that no node can pull', () => {
    for (const flags of ['--replicas 2', '--replicas 2 -p 80:80 --label shoal.canary.replicas=1']) {
      it(`keeps all tasks, is a problem, and is repeated ever later until it can, with ${flags}`, async () => {
        await create(flags);
        failPulls();
        cluster.push('1.0.1');
        cluster.release('1.0.2');
        assert.deepEqual([state(), problems()], [['1.0.0', 'pull-failed'], ['image-pull-failed']]);
        const tries = [1, 2, 3, 4].map(() => {
          pass(1);
          return cluster.started.length;
        });
        assert.deepEqual([tries, new Set(cluster.started)], [[2, 2, 3, 3], new Set(['1.0.2'])]);
        allowPulls();
        pass(3);
        assert.deepEqual([state(), problems()], [['1.0.2', 'up-to-date'], []]);
      });
    }

    it('is not repeated once it has been pulled and has failed', async () => {
      await create('--replicas 2');
      failPulls();
      cluster.release('1.0.1', 'bad');
      allowPulls();
      pass(1);
      pass(30 * 24);
      assert.deepEqual(
        [state(), cluster.started.filter((build) => build === 'bad').length],
        [['1.0.0', 'rolled-back'], 2],
      );
    });
  });

  it('is tried again after its rollback by the command that status suggests', async () => {
    await create('');
    cluster.release('1.0.1', 'bad');
    pass(1);
    cluster.isBroken = () => false;
    await cluster.run(`${argumentsIn((await cluster.shoal('status')).out, 'service update').join(' ')} -d`);
    assert.deepEqual([cluster.started.at(-1), problems()], ['bad', []]);
  });

  describe('by a scheduled job', () => {
    beforeEach(() => create('--schedule @daily --restart-condition none'));

    it('goes back to the image that has run if its first run fails, also after a deployment and a further image', async () => {
      pass(24);
      cluster.release('1.0.1', 'bad');
      await cluster.run('service update -d --label-add a=b web');
      cluster.release('1.0.2', 'bad too');
      pass(24);
      assert.deepEqual([state(), problems()], [['1.0.0', 'rolled-back'], ['image-rolled-back']]);
      pass(24);
      assert.deepEqual([cluster.started, cluster.service.Spec?.Labels.a], [['1.0.0', 'bad too', '1.0.0'], 'b']);
    });

    it('is not blamed for a later run that fails, or if the run before has failed too', async () => {
      pass(24);
      cluster.release('1.0.1');
      pass(24);
      cluster.isBroken = () => true;
      pass(24);
      cluster.release('1.0.2');
      pass(24);
      assert.deepEqual(
        [state(), cluster.started],
        [
          ['1.0.2', 'up-to-date'],
          ['1.0.0', '1.0.1', '1.0.1', '1.0.2'],
        ],
      );
    });
  });
});
