import { alignTable, oneLine } from '../../../cli/base/output/table.js';
import { abbreviatedList } from '../../../model/node/node-names.js';
import type { Diagnosis, DoctorCheck, DoctorFinding } from '../../../model/types.js';
import { countOf } from '../../../model/wording.js';
import { clusterChecks, machineChecks } from '../results.js';

/** A row for each check and result, then the findings. */
export function formatDiagnosis({ Checks, Findings, Notes }: Diagnosis): string {
  const names = new Set([...machineChecks, ...clusterChecks, ...Checks.map(({ Name }) => Name)]);
  const rows = [...names].flatMap((name) => {
    const alike = Map.groupBy(
      Checks.filter(({ Name }) => Name === name),
      ({ State }) => State,
    );
    return Array.from(alike, ([state, checks]) => [name, state, describeChecks(checks)].map(oneLine));
  });
  const table = alignTable([['CHECK', 'RESULT', 'DETAILS'], ...rows])
    .replace(/ +$/gm, '')
    .trimEnd();
  const isClean = Findings.length === 0 && Checks.every(({ State }) => State !== 'unknown');
  // Nodes are mostly alike, so a note is shown once.
  const notes = Array.from(Map.groupBy(Notes, ({ Code, Cause }) => Code + Cause).values(), ([first, ...others]) => {
    const also = others.length === 0 ? '' : ` (also: ${abbreviatedList(others.map(({ Node }) => Node))})`;
    return { ...first!, Message: first!.Message + also };
  });
  return [table, ...[...Findings, ...notes].map(describeFinding), ...(isClean ? ['No problems found'] : [])].join(
    '\n\n',
  );
}

function describeChecks(checks: readonly DoctorCheck[]): string {
  const distinct = (field: 'Node' | 'Detail') =>
    abbreviatedList([...new Set(checks.map((one) => one[field]))].filter(Boolean));
  const scope = checks[0]!.From === '' ? distinct('Node') : countOf(checks.length, 'path');
  const detail = distinct('Detail');
  return detail.startsWith(scope) ? detail : [scope, detail].filter(Boolean).join(': ');
}

export function describeFinding({ Severity, Code, Node, Message, Cause, Fix, Command }: DoctorFinding): string {
  const command = Command === '' ? [] : [`On ${Node || 'a manager'}, as root:`, `$ ${Command}`];
  return [`${Severity}: ${Message} [${Code}]`, `Cause: ${Cause}`, `Fix: ${Fix}`, ...command].map(oneLine).join('\n  ');
}
