import assert from 'node:assert/strict';
import { type Random, seededRandom } from '../../src/model/random.js';
import { reason } from '../../src/model/reasons/reasons.js';
import { routed, VisitedCluster } from '../helpers/deployments/visited-cluster.js';

const releases = 8;
/** From the first failure until only the old release serves. */
const rollback_s_max = 30;
const crashAfter_s = 40;

function crashAll(cluster: VisitedCluster, more = {}): void {
  for (const task of cluster.running()) cluster.end(task, { State: 'failed', ...more });
}

function loseNode(cluster: VisitedCluster, ID: string): void {
  const report = (State: 'down' | 'ready') => {
    const Node = { ...cluster.store.get('Node', ID)!, Status: { State } };
    cluster.api.backend.commit({ Operations: [{ Action: 'observe', Node }] });
  };
  cluster.isDatabaseDown = cluster.running('db')[0]?.NodeID === ID;
  cluster.visit(8);
  cluster.silentNodes = [ID];
  cluster.visit(20);
  report('down');
  cluster.silentNodes = [];
  cluster.visit(40);
  report('ready');
  cluster.visit(30, () => cluster.running('db').length > 0);
  cluster.isDatabaseDown = false;
}

/** What happens to good releases. */
const incidents: Record<string, (cluster: VisitedCluster, random: Random) => unknown> = {
  bursts(cluster, random) {
    for (let count = 0; count < 3; count++) {
      cluster.visitWithoutDatabase(1 + random.below(11));
      cluster.visit(30);
    }
  },
  crashInBurst(cluster) {
    cluster.visitWithoutDatabase(5);
    crashAll(cluster);
  },
  lostConnection: (cluster) => crashAll(cluster, { Output: { Log: ['Error: Connection terminated unexpectedly'] } }),
  databaseCrashes(cluster) {
    for (let count = 0; count < 2; count++) {
      crashAll(cluster);
      cluster.visitWithoutDatabase(3);
      cluster.end(cluster.running('db')[0]!);
      cluster.visitWithoutDatabase(16);
      cluster.visit(20);
    }
  },
  async databaseUpdate(cluster) {
    await cluster.change('service update -d --force shop_db', 0);
    crashAll(cluster);
    cluster.visitWithoutDatabase(15);
  },
  async databaseStop(cluster) {
    await cluster.change('service scale -d shop_db=0', 0);
    cluster.visitWithoutDatabase(60);
    await cluster.change('service scale -d shop_db=1', 0);
    cluster.visitWithoutDatabase(5);
  },
  lostNode: (cluster) => loseNode(cluster, cluster.running()[0]!.NodeID),
  lostDatabaseNode: (cluster) => loseNode(cluster, cluster.running('db')[0]!.NodeID),
  engineRestart: (cluster) =>
    crashAll(cluster, { State: 'shutdown', Reasons: [reason('interrupted', { cause: 'engine' })] }),
  killedByOwner: (cluster) => crashAll(cluster, { Reasons: [reason('outside-change', {})] }),
  async drain(cluster) {
    const { NodeID } = cluster.running()[0]!;
    await cluster.change(`node update --availability drain ${NodeID}`, 2);
    cluster.isDatabaseDown = cluster.running('db').length === 0;
    cluster.visit(40);
    await cluster.change(`node update --availability active ${NodeID}`, 0);
    cluster.isDatabaseDown = false;
  },
  async scaledToZero(cluster) {
    const { length } = cluster.running();
    await cluster.change('service scale -d shop_web=0', 40);
    await cluster.change(`service scale -d shop_web=${length}`, 0);
  },
};

/** Good and bad releases of a site with 20 requests a second, and leaders that are lost. */
export async function simulateReleases(seed: number) {
  const [cluster, random] = [await new VisitedCluster(seed).start(), seededRandom(-seed)];
  const pick = <T>(choices: readonly T[]) => choices[random.below(choices.length)]!;
  const [usual, replicas] = [pick([0, 0.05, 0.05]), pick([1, 1, 3])];
  const settings = routed(`replicas: ${replicas}`);
  const counts: Record<string, number> = {};
  const story = [`${replicas} replicas, error rate ${usual}`];
  const note = (what: string) => {
    counts[what] = (counts[what] ?? 0) + 1;
    story.push(what);
  };
  const mayLoseLeader = () => {
    if (random.below(3) > 0) return false;
    note('lostLeaders');
    if (random.below(2) === 0) cluster.restartDaemon();
    else cluster.changeLeader();
    return true;
  };
  let good = '0';

  async function shipGood(build: string): Promise<void> {
    note('good');
    await cluster.ship(build, { errors: () => usual }, settings);
    mayLoseLeader();
    cluster.visit(10 + random.below(100));
    const [name, happen] = pick(Object.entries(incidents));
    note(name);
    await happen(cluster, random);
    cluster.visit(random.below(20));
    mayLoseLeader();
    cluster.visit(310, () => cluster.state !== `${build} open`);
    assert.equal(cluster.state, `${build} settled`, cluster.stored().Release?.Message);
    good = build;
  }

  async function shipBad(build: string, kind: string): Promise<void> {
    note(kind);
    const from_s = kind === 'crashes' ? crashAfter_s : pick([0, random.below(240)]);
    const errors = (age_s: number) => (kind === 'failsHalf' && age_s >= from_s ? 0.5 : usual);
    await cluster.ship(build, { errors, ...(kind === 'crashes' && { exitsAfter_s: from_s }) }, settings);
    mayLoseLeader();
    const passed_s = cluster.visit(from_s + 5);
    const delay_s = mayLoseLeader() ? (kind === 'crashes' ? crashAfter_s : 5) : 0; // the next leader needs its own evidence
    const isBack = () => {
      const builds = cluster.running().map(({ Spec }) => cluster.buildOf({ TaskTemplate: Spec }));
      return builds.length === replicas && builds.every((one) => one === good);
    };
    const taken_s = passed_s + cluster.visit(300, isBack) - from_s;
    assert.equal(cluster.state, `${good} rolled-back`);
    assert.ok(taken_s <= rollback_s_max + delay_s, `the old release was back after ${taken_s} s`);
    cluster.visit(10 + random.below(60));
  }

  try {
    await cluster.ship(good, { errors: () => usual }, settings);
    cluster.visit(30);
    for (let number = 1; number <= releases; number++) {
      const kind = pick(['good', 'good', 'crashes', 'failsHalf']);
      await (kind === 'good' ? shipGood(String(number)) : shipBad(String(number), kind));
    }
    return counts;
  } catch (error) {
    if (error instanceof Error) error.message += `\n\n${story.join(', ')}`;
    throw error;
  } finally {
    await cluster.api.stop();
  }
}
