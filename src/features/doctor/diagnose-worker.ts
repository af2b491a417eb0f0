import type { Clock } from '../../model/async/clock.js';
import { withTimeLimit } from '../../model/async/time-limit.js';
import { isOneOf } from '../../model/collections.js';
import { codeOf, messageOf } from '../../model/errors.js';
import type { Diagnosis } from '../../model/types.js';
import { addFirewallRules } from './diagnose-cluster.js';
import { judgeMachine } from './judge-machine.js';
import type { DoctorNode } from './node-client.js';
import { explainConnectError } from './paths/judge-paths.js';
import { clusterChecks, DoctorResults, machineChecks } from './results.js';

export interface DiagnosedWorker {
  self: DoctorNode;
  clock: Clock;
  /** The addresses of their cluster ports. */
  managers: readonly string[];
  /** Resolves with the code of the connection's error, or ''. */
  probe(manager: string): Promise<string>;
  ask(manager: string): Promise<Diagnosis>;
}

/** With the search for a firewall rule, still below 30 s. */
const manager_ms_max = 26_000;

/** A worker may not give orders to other nodes, so a manager checks it. What the manager cannot see, the worker adds. */
export async function diagnoseWorker({ self, clock, managers, probe, ask }: DiagnosedWorker): Promise<Diagnosis> {
  const probes = managers.map(async (address) => ({ address, error: await probe(address) }));
  const reachable = Promise.any(
    probes.map((one) => one.then(({ address, error }) => (error ? Promise.reject() : address))),
  );
  const [facts, response] = await Promise.all([
    self.Inspect({ DataPathPort: 0 }),
    withTimeLimit(clock, manager_ms_max, reachable.then(ask)).catch(explainFailure),
  ]);
  if (typeof response !== 'string') {
    if (response.Machines.length > 0) return response;
    const Hostname = response.Checks.find(({ Name }) => Name === 'daemon')?.Node ?? facts.Hostname;
    response.Checks = response.Checks.filter(({ Name }) => !machineChecks.some((name) => name === Name));
    judgeMachine(new DoctorResults(response), { ...facts, Hostname });
    await addFirewallRules(response, Hostname, self, clock);
    return response;
  }
  const results = new DoctorResults();
  judgeMachine(results, facts);
  results.addUnchecked(clusterChecks, 'unknown', '', response);
  for (const { address, error } of await Promise.all(probes)) {
    results.addCheck('cluster-port', error ? 'failed' : 'ok', address, '', facts.Hostname);
    const Message = `Connections from ${facts.Hostname} do not reach the manager at ${address}`;
    if (error)
      results.addFinding(facts.Hostname, {
        Message,
        ...explainConnectError(error, `${address.split(':').at(-1)}/tcp`),
      });
  }
  return results.diagnosis;
}

function explainFailure(error: unknown): string {
  if (error instanceof AggregateError) return 'no manager is reachable';
  if (isOneOf(codeOf(error), ['not-a-manager', 'unknown-method'])) return 'the manager is starting or was demoted';
  return `the request to a manager failed: ${messageOf(error)}`;
}
