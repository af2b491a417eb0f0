import assert from 'node:assert/strict';
import { ApiFixture } from '../../helpers/api-fixture.js';
import { cli } from '../../helpers/cli.js';

describe('a misspelt label, through the command and the API', () => {
  let api: ApiFixture;
  beforeEach(async () => {
    api = await new ApiFixture().start();
    await api.addEmptyEngine();
    api.backend.initCluster();
  });
  afterEach(() => api.stop());

  const file =
    'services:\n  web:\n    image: web\n    labels: [shoal.priority=5]\n    deploy: {labels: [shoal.shedule=x]}\n';
  const said = async (line: string) => {
    const { code, out, err } = await cli({ host: `unix://${api.socket}` }, line.split(' '), { input: file });
    assert.equal(code, 0, err);
    return out + err;
  };
  const assertOnce = (text: string, warning: RegExp) => assert.equal(text.split(warning).length, 2, text);
  const misspelt = /"shoal\.shedule" is not known and has no effect: the nearest known name is shoal\.schedule/;
  const misplaced = /container label "shoal\.priority" has no effect: it belongs on the service/;

  it('is accepted with a warning when a service is created or updated, also in dry runs', async () => {
    for (const how of ['--dry-run', '-d']) {
      assertOnce(await said(`service create ${how} --no-resolve-image --name web -l shoal.shedule=x web`), misspelt);
    }
    for (const how of ['diff', 'update --dry-run', 'update -d']) {
      assertOnce(await said(`service ${how} --container-label-add shoal.priority=5 web`), misplaced);
    }
    assert.equal(
      await said('service update -d --label-rm shoal.shedule --container-label-rm shoal.priority web'),
      'web\n',
    );
  });

  it('gets one at each deployment of its stack, and at the dry run', async () => {
    for (const how of ['--dry-run', '--detach', '--detach']) {
      const text = await said(`stack deploy ${how} --resolve-image never -c - shop`);
      assertOnce(text, misspelt);
      assertOnce(text, misplaced);
    }
  });

  it('gets one on a node, a network and the cluster', async () => {
    const [{ ID }] = (await api.call('GET', '/nodes')).body;
    for (const how of ['--dry-run', '--role=manager', '--availability=drain']) {
      assertOnce(await said(`node update ${how} --label-add shoal.privileged=true ${ID}`), /belongs on the service/);
    }
    assertOnce(await said('network create -d overlay --label shoal.shedule=x lan'), misspelt);
    const { Version } = (await api.call('GET', '/swarm')).body;
    const { body } = await api.call('POST', `/swarm/update?version=${Version.Index}`, {
      Labels: { 'shoal.rebalanc': 'off' },
    });
    assertOnce(body.Warnings.join(), /name is shoal\.rebalance/);
    for (const how of ['--dry-run', '--rebalance=off']) {
      assertOnce(await said(`swarm update ${how} --task-history-limit 3`), /name is shoal\.rebalance/);
    }
  });
});
