import assert from 'node:assert/strict';
import { ReleasingCluster } from '../../../helpers/deployments/releasing-cluster.js';

describe('a release that the node with its data cannot run', () => {
  let cluster: ReleasingCluster;
  beforeEach(async () => {
    cluster = await new ReleasingCluster(1).start();
  });
  afterEach(() => cluster.api.stop());

  const stored = () => cluster.store.byName('Service', 'shop_web')!;
  const state = () => `${cluster.buildOf(stored().Spec)} ${stored().UpdateStatus?.State}`;
  const running = () =>
    [...cluster.store.tasksOfService(stored().ID)].filter(({ Status }) => Status?.State === 'running');
  const file = (tag: string, settings = '', others = '', source = 'data') =>
    cluster.deployment(
      `services: {web: {image: "${cluster.push(tag)}", volumes: ["${source}:/data"], ${settings}}, ${others}}\nvolumes: {data: {}}`,
    );
  /** Three replicas on node1, which has 8 GiB. */
  const neighbour = (memory: string) =>
    `cache: {image: "${cluster.push('cache')}", mem_reservation: ${memory}, deploy: {replicas: 3, update_config: {delay: 20s}, placement: {constraints: [node.hostname==node1]}}}`;
  const large = 'mem_reservation: 6G';
  const onNode1 = 'deploy: {placement: {constraints: [node.hostname==node1]}}';
  const afterJob = 'depends_on: {migrate: {condition: service_completed_successfully}}';
  async function fillNode(source = 'data'): Promise<void> {
    await cluster.change(`${file('1', '', '', source)} -d`);
    await cluster.change(`${file('1', '', neighbour('2G'), source)} -d`);
  }

  /** No task reaches that state until the returned function is called. */
  function withholdReports(taskState: string): () => void {
    const { backend } = cluster.api;
    const commit = backend.commit;
    backend.commit = (transaction) =>
      commit.call(backend, {
        ...transaction,
        Operations: transaction.Operations!.filter(({ Task }) => Task?.Status?.State !== taskState),
      });
    return () => {
      backend.commit = commit;
      cluster.pass(30);
    };
  }

  for (const source of ['/srv/data', 'data']) {
    it(`is rolled back if it is too large for that node: ${source}`, async () => {
      await fillNode(source);
      const old = running();
      const text = await cluster.exits(1, file('2', large, neighbour('2G'), source));
      assert.match(
        text,
        /was rolled back: No node can run shop_web: insufficient resources on the node that has the data of shop_web/,
      );
      assert.deepEqual([state(), running()], ['1 rollback_completed', old]);
      assert.doesNotMatch(text + (await cluster.shoal('status')).out, /--start-empty/);
    });
  }

  it('gives advice that keeps the data while it waits', async () => {
    await fillNode();
    const nodeOfData = running()[0]!.NodeID;
    const pausing = `${large}, deploy: {update_config: {failure_action: pause}}`;
    await cluster.change(`${file('2', pausing, neighbour('2G'))} -d`, 60);
    const { out } = await cluster.shoal('status');
    assert.match(out, /\(insufficient resources on 1 node\); reserve less, or make room on that node$/m);
    assert.doesNotMatch(out, /--start-empty/);
    await cluster.change('service update -d --reserve-memory 1G shop_web');
    assert.deepEqual([state(), running().map(({ NodeID }) => NodeID)], ['2 completed', [nodeOfData]]);
  });

  it('is rolled back if a neighbour with the same data is too large as well', async () => {
    const both = (tag: string, settings: string) =>
      file(
        tag,
        settings,
        `${neighbour('2G')}, worker: {image: "${cluster.push(`w${tag}`)}", volumes: ["data:/data"], ${settings}}`,
      );
    await fillNode();
    await cluster.change(`${both('1', '')} -d`);
    await cluster.change(`${both('2', large)} -d`, 60);
    assert.equal(state(), '1 rollback_completed');
    assert.equal(cluster.store.byName('Service', 'shop_worker')!.UpdateStatus?.State, 'rollback_completed');
  });

  it('is rolled back if the update of a neighbour waits for it', async () => {
    const dependent = (tag: string) =>
      `${neighbour('2G')}, app: {image: "${cluster.push(`app${tag}`)}", mem_reservation: 1G, ${onNode1}, depends_on: {web: {condition: service_started, restart: true}}}`;
    await fillNode();
    await cluster.change(`${file('1', '', dependent('1'))} -d`);
    await cluster.change(`${file('2', large, dependent('2'))} -d`, 60);
    assert.equal(state(), '1 rollback_completed');
  });

  it('ends a job that is too large, so that it never migrates the previous version later', async () => {
    await fillNode();
    const job = `migrate: {image: "${cluster.push('migrate')}", volumes: ["data:/data"], ${large}}`;
    await cluster.change(`${file('2', afterJob, `${neighbour('2G')}, ${job}`)} -d`, 60);
    await cluster.change('service rm shop_cache');
    const placed = [...cluster.store.list('Task')].filter((task) => task.ServiceName === 'shop_migrate' && task.NodeID);
    assert.deepEqual([state(), placed], ['1 rollback_completed', []]);
  });

  for (const [reserved, size, meanwhile, finalState] of [
    ['4G', large, '2 updating', '2 completed'],
    ['0', 'mem_reservation: 7G', '1 rollback_completed', '1 rollback_completed'],
  ]) {
    it(`waits for a running job only if that reserves resources: ${reserved}`, async () => {
      await cluster.change(`${file('1')} -d`);
      await cluster.change(`${file('1', '', neighbour('512M'))} -d`);
      const resume = withholdReports('complete');
      const job = `--mode replicated-job --reserve-memory ${reserved} --constraint node.hostname==node1`;
      await cluster.change(`service create -d --name report ${job} ${cluster.push('job')}`);
      await cluster.change(`${file('2', size, neighbour('512M'))} -d`, 45);
      assert.equal(state(), meanwhile);
      resume();
      assert.equal(state(), finalState);
    });
  }

  it('waits for a neighbour that makes room after its migration on another node', async () => {
    const app = (memory: string, more = '') =>
      `app: {image: "${cluster.push('app')}", mem_reservation: ${memory}, ${onNode1}, ${more}}`;
    await cluster.change(`${file('1')} -d`);
    await cluster.change(`${file('1', '', app('4G'))} -d`);
    const resume = withholdReports('complete');
    const job = `migrate: {image: "${cluster.push('migrate')}", deploy: {placement: {constraints: [node.hostname==node2]}}}`;
    await cluster.change(`${file('2', large, `${app('1G', afterJob)}, ${job}`)} -d`, 45);
    assert.equal(state(), '2 updating');
    resume();
    assert.equal(state(), '2 completed');
  });

  it('waits while the node is paused', async () => {
    await cluster.change(`${file('1')} -d`);
    await cluster.change('node update --availability pause node1', 1);
    await cluster.change(`${file('2', large)} -d`, 60);
    assert.equal(state(), '2 updating');
    await cluster.change('node update --availability active node1');
    assert.equal(state(), '2 completed');
  });

  it('waits for the update of a neighbour that makes room', async () => {
    await fillNode();
    await cluster.change(`${file('2', large, neighbour('512M'))} -d`, 150);
    assert.equal(state(), '2 completed');
  });

  it('waits for a neighbour that stops slowly', async () => {
    await fillNode();
    const resume = withholdReports('shutdown');
    await cluster.change(`${file('2', large)} -d --prune`, 45);
    assert.equal(state(), '2 updating');
    resume();
    assert.equal(state(), '2 completed');
  });

  it('waits while the data is being moved', async () => {
    await fillNode();
    await cluster.change(`${file('2', large, neighbour('2G'))} -d`, 5);
    await cluster.change('volume move -d shop_data node2', 60);
    assert.equal(state(), '2 updating');
  });

  it('waits for a move if a constraint excludes the node, until the stack is rolled back', async () => {
    await fillNode();
    const elsewhere = `${large}, deploy: {placement: {constraints: [node.hostname==node2]}}`;
    await cluster.change(`${file('2', elsewhere, neighbour('2G'))} -d`, 60);
    assert.equal(state(), '2 updating');
    await cluster.change('stack rollback -d shop');
    assert.deepEqual([cluster.buildOf(stored().Spec), running().length], ['1', 1]);
  });
});
