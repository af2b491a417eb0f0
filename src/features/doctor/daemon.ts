import { resolveReference } from '../../api/objects/resolve-reference.js';
import { managerFacts } from '../../api/system/status.js';
import type { DaemonFeature, FeatureMembership } from '../../daemon/daemon-feature.js';
import { inspectMachine } from '../../daemon/host/inspect-machine.js';
import { findFirewallRule } from '../../daemon/host/inspect-network.js';
import { serviceDefinition } from '../../model/encoding/rpc.js';
import { ShoalError } from '../../model/errors.js';
import type { Diagnosis, Node } from '../../model/types.js';
import { callOnce, unaryHandler } from '../../security/grpc-calls.js';
import { DockerEngine } from '../../worker/engine/docker-engine.js';
import { diagnoseCluster } from './diagnose-cluster.js';
import { diagnoseWorker } from './diagnose-worker.js';
import { judgeMachine } from './judge-machine.js';
import { connectDoctorNode, type DoctorNode } from './node-client.js';
import { PathProber, probeClusterPort } from './paths/prober.js';
import { clusterChecks, DoctorResults } from './results.js';

export const doctorDaemon: DaemonFeature = {
  start(context) {
    const { kernel, backend, clock, random } = context;
    const engine = new DockerEngine(context.engine.socketPath, clock);
    const prober = new PathProber(kernel, clock);
    /** Set before the node is in a cluster. */
    let member: FeatureMembership;
    const self = {
      Inspect: ({ DataPathPort }) => inspectMachine({ ...context, engine, daemon: backend() }, DataPathPort),
      ReadClock: async () => ({ Milliseconds: clock.now() }),
      StartCounting: (run) => prober.startCounting(run).then(() => ({})),
      SendProbes: (run) => prober.send(run, member.local.dataPathAddress),
      FinishCounting: (run) => prober.finishCounting(run),
      FindFirewallRule: (query) => findFirewallRule(query, member.local),
    } satisfies DoctorNode;

    /** Equal requests share a run, so a worker can keep a manager busy with only one. */
    const runs = new Map<string | undefined, Promise<Diagnosis>>();
    const diagnoseAsManager = (reference: string) => {
      const manager = backend().manager();
      if (!manager) throw new ShoalError('not-a-manager', 'only a manager can check a node by its name');
      const { view } = manager;
      const focus = reference === '' ? undefined : resolveReference(view, 'Node', reference);
      const managerID = backend().local().nodeID;
      const connect = (node: Node) =>
        node.ID === managerID ? self : connectDoctorNode(manager.nodes.endpointOf(node));
      const cluster = { view, managerID, connect, clock, random, facts: managerFacts(backend(), manager, clock.now()) };
      return runs.getOrInsertComputed(focus?.ID, () =>
        diagnoseCluster(cluster, focus).finally(() => runs.delete(focus?.ID)),
      );
    };

    const askManager = (address: string) => {
      const credentials = member.dialer.credentials({ role: 'manager' });
      return callOnce('Doctor', 'DiagnoseCaller', address, {}, { credentials, timeout_ms: 30_000 });
    };

    const diagnose = async (reference: string) => {
      if (reference !== '' || backend().manager()) return diagnoseAsManager(reference);
      const { nodeID, state, remoteManagers } = backend().local();
      if (nodeID !== '') {
        const managers = remoteManagers.filter(({ NodeID }) => NodeID !== nodeID).map(({ Addr }) => Addr);
        return diagnoseWorker({ self, clock, managers, probe: (to) => probeClusterPort(to, clock), ask: askManager });
      }
      const results = new DoctorResults();
      judgeMachine(results, await self.Inspect({ DataPathPort: 0 }));
      if (state === 'inactive') results.addUnchecked(clusterChecks, 'skipped', '', 'this node is not in a cluster');
      else results.addUnchecked(clusterChecks, 'unknown', '', 'this node has not rejoined its cluster');
      return results.diagnosis;
    };

    return {
      diagnose,
      serve(port, membership) {
        member = membership;
        const handlers = Object.entries(self).map(([name, handle]) => [name, unaryHandler<never, unknown>(handle)]);
        port.addService(serviceDefinition('Doctor'), {
          ...Object.fromEntries(handlers),
          DiagnoseCaller: unaryHandler((_, call) => diagnoseAsManager(port.identityOf(call).nodeID)),
        });
      },
    };
  },
};
