import { oneLine } from '../../cli/base/output/table.js';
import type { Diagnosis } from '../../model/types.js';
import type { CheckContext, CheckedCluster } from './inspect-nodes.js';

const askDoctor = ({ client }: CheckContext, node?: string): Promise<Diagnosis> =>
  client.post('/shoal/doctor', { query: { node } });

/** Packets that the tunnel accepts now, and would drop. Those that it drops already are no notes, but errors. */
function unknownSourcesIn({ Notes }: Diagnosis): string[] {
  return Notes.filter(({ Code }) => Code === 'tunnel-source-unknown').map(({ Node, Fix }) =>
    oneLine(
      `${Node} would be cut off: NAT gives its VXLAN packets a source address that it neither has nor advertises. ${Fix}`,
    ),
  );
}

/** The nodes that would be cut off, and the names of those whose packets could not be observed. */
export async function examineTunnels(context: CheckContext, { Nodes }: CheckedCluster) {
  const diagnoses = [await askDoctor(context)];
  const checksFrom = (...references: string[]) =>
    diagnoses
      .flatMap(({ Checks }) => Checks)
      .filter(({ Name, From }) => Name === 'tunnel' && references.includes(From));
  // One run takes a sample of 20 nodes.
  for (const { ID, Name, IsDown } of Nodes)
    if (!IsDown && checksFrom(ID, Name).length === 0) diagnoses.push(await askDoctor(context, ID));
  return {
    cutOff: [...new Set(diagnoses.flatMap(unknownSourcesIn))],
    unknown: Nodes.filter(({ ID, Name }) => checksFrom(ID, Name).every(({ State }) => State === 'unknown')),
  };
}
