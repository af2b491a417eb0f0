import { type FeatureStatus, serviceProblem } from '../../manager/status/judgement.js';
import { findSplitData, type SplitData } from '../../manager/volumes/split-data.js';
import { isSchedulable } from '../../model/node/availability.js';
import { abbreviatedNodeList, nodeDisplayName } from '../../model/node/node-names.js';
import type { Problem } from '../../model/status/report.js';
import type { Node, Service } from '../../model/types.js';
import { unpinnedLabel } from '../../model/volume/host-mounts.js';
import type {} from './problem-codes.js';

export const hostPathsStatus: FeatureStatus = {
  problems: (view) => Array.from(findSplitData(view), ([service, split]) => splitDataProblem(service, split)),
};

function splitDataProblem(service: Service, split: readonly SplitData[]): Problem {
  const { Name } = service.Spec!;
  const nodes = [...new Set(split.flatMap(({ inUse, unused }) => [...inUse, ...unused]))];
  const { inUse, unused } = split[0]!;
  const [home, other] = [inUse[0]!, unused[0] ?? inUse[1]!];
  const update = `shoal service update --detach`;
  // The constraint alone never parts a task from the data that it has used.
  const choose = ({ ID }: Node, leavesCopy: boolean) =>
    `${update} --constraint-add node.id==${ID} ${Name}${leavesCopy ? ` && ${update} --start-empty ${Name}` : ''}`;
  const sentences = [
    'Compare the copies, and choose one. Neither command deletes files; for a stack, add the constraint to the stack file too.',
    ...(split.some(({ isHostPath }) => isHostPath)
      ? [`If each node is meant to have its own, list the path in the label ${unpinnedLabel}.`]
      : []),
    `To keep the copy on ${nodeDisplayName(home)}, run "${choose(home, inUse.length > 1)}".`,
    isSchedulable(other)
      ? `To leave it behind, and restart with the copy on ${nodeDisplayName(other)}:`
      : `To use the copy on ${nodeDisplayName(other)}, first activate that node:`,
  ];
  return serviceProblem('volume-split', service, {
    Severity: 'warning',
    Message: `${Name} has separate copies of its data on ${abbreviatedNodeList(nodes)}`,
    Details: split.map(describeCopies).join('; '),
    Remedy: sentences.join(' '),
    Command: isSchedulable(other) ? choose(other, true) : `shoal node update --availability active ${other.ID}`,
    Facts: { volumes: split.map(({ name }) => name).join(','), nodes: nodes.map(nodeDisplayName).join(',') },
  });
}

function describeCopies({ name, isHostPath, inUse, unused }: SplitData): string {
  const rest = unused.length > 0 ? `, and unused on ${abbreviatedNodeList(unused)}` : ', with different files';
  return `${isHostPath ? name : `the volume ${name}`} is in use on ${abbreviatedNodeList(inUse)}${rest}`;
}
