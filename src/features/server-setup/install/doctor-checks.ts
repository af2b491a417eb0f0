import type { Client } from '../../../cli/base/client/client.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError } from '../../../cli/base/errors.js';
import type { Diagnosis } from '../../../model/types.js';
import { describeFinding } from '../../doctor/cli/format-diagnosis.js';
import { rootCommand, type ServerIdentity, SetupError } from '../setup-error.js';

/** For a node that has just joined to get its tunnel and keys. */
const settle_ms = 3_000;

export const requestDiagnosis = (client: Client, node?: string) =>
  client.post<Diagnosis>('/shoal/doctor', { query: { node }, timeout_ms: 60_000 });

/** Throws the findings that keep a server from becoming a node, except those with an `ignored` code. */
export function requireFitServer(server: ServerIdentity, { Findings }: Diagnosis, ignored: readonly string[]): void {
  // Outside a cluster, a closed port is only a warning.
  const obstacles = Findings.filter(
    ({ Severity, Code }) => (Severity === 'error' || Code === 'firewall-drops') && !ignored.includes(Code),
  ).map(
    ({ Message, Cause, Fix, Command }) =>
      new SetupError(Message, Cause, Fix, ...(Command ? [rootCommand(server, Command)] : [])),
  );
  if (obstacles.length > 0) throw new CliError(obstacles.map(({ message }) => message).join('\n\n'));
}

/** Prints what doctor finds in the cluster, or around one node. Throws if that includes an error. */
export async function checkNewNodes({ client, out, sleep }: CommandContext, nodeID?: string): Promise<void> {
  const unknownIn = ({ Checks }: Diagnosis) => Checks.filter(({ State }) => State === 'unknown');
  out.write('Checking the cluster …\n');
  let diagnosis = await requestDiagnosis(client, nodeID);
  if (diagnosis.Findings.some(({ Severity }) => Severity === 'error') || unknownIn(diagnosis).length > 0) {
    await sleep(settle_ms);
    diagnosis = await requestDiagnosis(client, nodeID);
  }
  const { Findings, Notes } = diagnosis;
  const texts = [
    ...[...Findings, ...Notes.filter(({ Code }) => Code === 'firewall-drops')].map(describeFinding),
    ...new Set(unknownIn(diagnosis).map(({ Node, Detail }) => `A check of ${Node} could not be completed: ${Detail}`)),
  ];
  out.write(`${texts.join('\n\n') || 'No problems found'}\n`);
  if (Findings.some(({ Severity }) => Severity === 'error'))
    throw new CliError('The setup is complete, but the cluster has problems. Fix them, and check with "shoal doctor".');
}
