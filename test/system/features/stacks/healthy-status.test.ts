import assert from 'node:assert/strict';
import type { StatusReport } from '../../../../src/model/status/report.js';
import { ReleasingCluster } from '../../../helpers/deployments/releasing-cluster.js';

describe('the status of a stack that may be healthy', () => {
  let cluster: ReleasingCluster;
  beforeEach(async () => {
    cluster = await new ReleasingCluster(1).start();
  });
  afterEach(() => cluster.api.stop());

  /** The codes of the problems of `shop_web`. */
  async function problems(): Promise<string[]> {
    const { Problems } = JSON.parse((await cluster.shoal('status --format json')).out) as StatusReport;
    return Problems.filter(({ Facts }) => (Facts.service ?? Facts.services) === 'shop_web').map(({ Code }) => Code);
  }

  it('has no problem while a service waits for a job, unless that lasts two minutes', async () => {
    const web = 'web: {image: web, depends_on: {migrate: {condition: service_completed_successfully}}}';
    const migrate = 'migrate: {image: migrate, deploy: {placement: {constraints: [node.hostname==later]}}}';
    const file = `services: {${migrate}, ${web}}`;
    await cluster.change(`${cluster.deployment(file)} -d`, 60);
    assert.deepEqual(await problems(), []);
    cluster.pass(70);
    assert.deepEqual(await problems(), ['tasks-waiting']);
  });

  it('has no problem while a node still waits for an internal port that a release has dropped', async () => {
    await cluster.deploy('1', 'ports: ["8080:80"]');
    cluster.report({ State: 'running', Listening: { Ports: [80, 9229] } });
    await cluster.deploy('2', 'ports: ["8080:80"]', 2);
    const Listening = { Ports: [80], Awaited: [9229], Closed: [9229], Sockets: ['0.0.0.0:80'] };
    cluster.report({ State: 'running', Listening: { ...Listening, WaitedMilliseconds: 25_000 } });
    assert.deepEqual(await problems(), []);
    assert.match((await cluster.shoal('status')).out, /1 of 1 are up/);
    cluster.report({ State: 'running', Listening: { ...Listening, WaitedMilliseconds: 60_000 } });
    assert.deepEqual(await problems(), ['not-listening']);
  });
});
