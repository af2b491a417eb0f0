import type { Random } from '../../../src/model/random.js';
import { reason } from '../../../src/model/reasons/reasons.js';
import type { VisitedCluster } from '../../helpers/deployments/visited-cluster.js';

export function crashAll(cluster: VisitedCluster, more = {}): void {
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
export const incidents: Record<string, (cluster: VisitedCluster, random: Random) => unknown> = {
  bursts(cluster, random) {
    for (let count = 0; count < 3; count++) {
      cluster.visitWithoutDatabase(1 + random.below(11));
      cluster.visit(30);
    }
  },
  outsideOutage: (cluster, random) => cluster.visitWithoutDatabase(40 + random.below(60)),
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
