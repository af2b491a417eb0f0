import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { createNotificationController } from '../../../../src/features/notifications/controller.js';
import { receiverRequest } from '../../../../src/features/notifications/formats/request.js';
import { seededRandom } from '../../../../src/model/random.js';
import type { NotifiedDeployment } from '../../../../src/model/types.js';
import type { WebRequest } from '../../../../src/model/web-request.js';
import type { RaftStatus } from '../../../../src/raft/node.js';
import { ReleasingCluster } from '../../../helpers/deployments/releasing-cluster.js';
import { app } from '../../../helpers/image-updates/following-cluster.js';
import { sampleMessage, sampleReceiver } from '../../../helpers/notifications/messages.js';

describe('notifications of deployments', () => {
  let cluster: ReleasingCluster;
  let controller: ReturnType<typeof createNotificationController>;
  let taken: WebRequest[];
  let status: number;
  const random = seededRandom(1);
  const changeLeader = () => {
    cluster.changeLeader();
    controller = createNotificationController({
      raftStatus: () => ({ id: 1, leader: 1, members: [] }) as unknown as RaftStatus,
      async askWeb(request) {
        if (status === 200) taken.push(request);
        return { status, headers: {}, body: '' };
      },
    });
  };
  beforeEach(async () => {
    [taken, status] = [[], 200];
    cluster = await new ReleasingCluster(1).start();
    changeLeader();
  });
  afterEach(() => cluster.api.stop());

  const pass = async (seconds = 90) => {
    for (let left = seconds; left > 0; left -= 3) {
      for (const one of controller!.plan(cluster.store, cluster.clock.now(), random).transactions)
        cluster.api.backend.commit(one);
      cluster.pass(3);
      await setImmediate();
    }
  };
  const add = async (name: string, flags: string, format = 'webhook') => {
    await cluster.change(`notify add ${name} --format ${format} --url https://receiver.test/${name} ${flags}`, 0);
    await pass(6);
  };
  const bodies = (name: string) => taken.filter(({ url }) => url.endsWith(name)).map(({ body }) => body!);
  const outcomes = (name: string): NotifiedDeployment[] =>
    bodies(name).flatMap((body) => JSON.parse(body).data.Deployments ?? []);
  const story = (name: string) => outcomes(name).map((one) => `${one.Kind} ${one.Service || one.Number} ${one.State}`);

  it('have each observed outcome once, for receivers that opted in, despite leader changes and outages', async () => {
    await cluster.deploy('1');
    await add('hook', '--deployments');
    await add('others', '--image-updates');
    await cluster.deploy('2', '', 0);
    await pass(3);
    assert.deepEqual(
      [...cluster.store.list('Delivery')].flatMap(({ Feed, Pending }) => Pending?.Deployments ?? Feed!.Queued),
      [],
    );
    changeLeader();
    await pass();
    status = 500;
    await cluster.deploy('bad', 'deploy: {update_config: {failure_action: pause}}', 0);
    await pass();
    await cluster.change('stack rollback -d -m undo shop', 0);
    await pass();
    await cluster.change('service rm shop_web'); // removing the network waits for its tasks
    await cluster.change('stack rm shop', 0);
    changeLeader();
    status = 200;
    await pass(180);
    assert.deepEqual(story('hook'), ['deployment 2 succeeded', 'deployment 3 failed', 'rollback 4 succeeded']);
    const [, failed, rollback] = outcomes('hook');
    assert.match(failed!.Reason, /shop_web/);
    assert.deepEqual([rollback!.By, rollback!.Message, story('others')], ['node1', 'undo', []]);
  });

  it('have the outcomes of image updates within and outside stacks', async () => {
    await cluster.deploy('1', 'deploy: {labels: {shoal.image.follow: digest}}');
    await cluster.change(`service create -d --name lone --label shoal.image.follow=digest ${app}:1`);
    await add('hook', '--image-updates');
    await add('others', '--deployments');
    for (const build of ['good', 'bad']) {
      cluster.push('1', build);
      cluster.ask();
      await pass(6);
      changeLeader();
      await pass(180);
    }
    cluster.release('1', 'bad, and rolled back between two looks');
    await pass();
    const expected = ['2 succeeded', '3 failed', '4 failed', 'lone failed', 'lone failed', 'lone succeeded'];
    assert.deepEqual([story('hook').sort(), story('others')], [expected.map((one) => `image-update ${one}`), []]);
  });

  it('agree with the history that the image updates of a scheduled job have failed with its next run', async () => {
    const labels = 'labels: {shoal.image.follow: digest, shoal.schedule: "@daily"}';
    await cluster.deploy('1', `restart: "no", deploy: {${labels}}`);
    const flags = '--image-follow digest --schedule @daily --restart-condition none';
    await cluster.change(`service create -d --name lone ${flags} ${app}:1`);
    const passDay = async () => {
      cluster.clock.skip(24 * 3_600_000);
      await pass();
    };
    await passDay();
    await add('hook', '--image-updates');
    for (const build of ['bad', 'bad too']) cluster.release('1', build);
    await pass();
    taken = [];
    await passDay();
    const history = await cluster.history('{{.State}}~{{.Current}}');
    assert.deepEqual([cluster.build, history], ['1', ['succeeded true', 'failed false', 'failed false']]);
    assert.deepEqual(story('hook').sort(), [
      'image-update 2 failed',
      'image-update 3 failed',
      'image-update lone failed',
    ]);
  });

  it('are text in Slack and ntfy, and end when switched off', async () => {
    await add('chat', '--deployments', 'slack');
    await add('phone', '--deployments', 'ntfy');
    await cluster.change(`${cluster.deployment('services: {web: {image: "web:1"}}')} -d -m <!channel>\`\`\``, 0);
    await pass();
    assert.match(bodies('chat').join(), /1 deployment succeeded.*"‹!channel›'{3}/);
    assert.match(
      bodies('phone').join(),
      /SUCCEEDED: deployment 1 of stack shop by node1\n.*\n {2}created network default, web \(web:1\)/,
    );
    assert.match(await cluster.change('notify ls', 0), /; deployments/);
    await cluster.change('notify update --deployments=false chat', 0);
    await cluster.deploy('2');
    await pass();
    assert.deepEqual(
      ['chat', 'phone'].map((name) => bodies(name).join().includes('deployment 2')),
      [false, true],
    );
    assert.match(
      (await cluster.shoal('notify add up --format heartbeat --url https://up.test --deployments')).err,
      /carries no messages/,
    );
  });

  it('fit into a chat message, in which failures stay longest', () => {
    const long = '語'.repeat(500);
    const Deployments = ['failed', ...Array(19).fill('succeeded')].map((State) => ({
      Kind: 'deployment',
      State,
      Stack: 'shop',
      By: long,
      Message: long,
    }));
    const requestOf = (format: string) => receiverRequest(sampleReceiver(format), sampleMessage({ Deployments }), 0);
    const { text } = JSON.parse(requestOf('slack').body!);
    assert.ok(Buffer.byteLength(text) < 2_000);
    assert.match(text, /FAILED: .*and 16 more/s);
    assert.equal(requestOf('ntfy').headers!['x-priority'], 'high');
  });
});
