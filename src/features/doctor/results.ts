import type { Diagnosis, DoctorCheckState, DoctorFinding } from '../../model/types.js';

export const machineChecks = [
  'daemon',
  'engine',
  'capabilities',
  'disks',
  'ports',
  'firewall',
  'network-state',
] as const;
export const pathChecks = ['cluster-port', 'tunnel', 'encrypted-tunnel', 'mtu'] as const;
export const clusterChecks = ['cluster', ...pathChecks, 'clock'] as const;
export type DoctorCheckName = (typeof machineChecks)[number] | (typeof clusterChecks)[number];

export type NewFinding = Pick<DoctorFinding, 'Code' | 'Message' | 'Cause' | 'Fix'> & Partial<DoctorFinding>;

/** Collects a diagnosis. */
export class DoctorResults {
  constructor(readonly diagnosis: Diagnosis = { Checks: [], Findings: [], Notes: [], Machines: [] }) {}

  addCheck(Name: DoctorCheckName, State: DoctorCheckState, Node: string, Detail = '', From = ''): void {
    this.diagnosis.Checks.push({ Name, State, Node, From, Detail });
  }

  addUnchecked(names: readonly DoctorCheckName[], state: 'unknown' | 'skipped', node: string, reason: string): void {
    for (const name of names) this.addCheck(name, state, node, reason);
  }

  addFinding(Node: string, { Code, ...finding }: NewFinding): void {
    const list = finding.Severity === 'note' ? this.diagnosis.Notes : this.diagnosis.Findings;
    list.push({ Code, Severity: 'error', Node, Command: '', Traffic: null, ...finding });
  }

  /** A check that was completed. It has failed if it has found more than notes. */
  addVerdict(name: DoctorCheckName, node: string, findings: readonly NewFinding[], detail = ''): void {
    this.addCheck(name, findings.some(({ Severity }) => Severity !== 'note') ? 'failed' : 'ok', node, detail);
    for (const finding of findings) this.addFinding(node, finding);
  }
}
