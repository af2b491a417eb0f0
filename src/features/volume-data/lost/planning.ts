import type { FeaturePlanning } from '../../../manager/reconcile/feature-planning.js';
import { changesUnderWay } from '../../../manager/volumes/changes.js';
import { waitsOnLoss } from '../../../manager/volumes/lost-data.js';
import { volumeLocationID } from '../../../manager/volumes/replica-data.js';
import { volumeNamesByNode } from '../../../manager/volumes/task-volumes.js';
import { nodeNameByID } from '../../../model/node/node-names.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { Service, VolumeCopy } from '../../../model/types.js';
import { formatSpan } from '../../../model/units.js';
import { isDirectoryName } from '../../../model/volume/aliases.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import { failsOver } from '../../../model/volume/failover.js';
import { shortTime } from '../../../model/wording.js';
import type { View } from '../../../store/view.js';
import { type LostGroup, lostGroups } from './lost-groups.js';
import { constraintAdvice, RecoveryOptions } from './recovery-options.js';

/** Gives waiting tasks the commands of `shoal status`. Tokens of a service's stack read them too. */
export const lostVolumesPlanning: FeaturePlanning = {
  recoveryAdviser(view) {
    const groups = lostGroups(view);
    const changes = changesUnderWay(view);
    return (replica, source, nodeID) => {
      const name = volumeNamesByNode(view, source, replica)(nodeID);
      const lost = groups.find(({ node, names }) => node.ID === nodeID && names.includes(name));
      const service = view.byName('Service', replica.serviceName);
      if (service === undefined) return undefined;
      if (changes.some((change) => change.FromNodeID === nodeID && volumeNamesOf(change).includes(name)))
        return 'it starts once its data has arrived';
      const isOthersData = isDirectoryName(source) && !view.get('VolumeLocation', volumeLocationID(source, replica));
      if (lost === undefined)
        return waitsOnLoss(view) ? constraintAdvice(service, view.get('Node', nodeID), isOthersData) : undefined;
      const options = new RecoveryOptions(view, lost, (stack) => ['', stack].includes(stackOf(service)));
      const withData = options.withData();
      if (withData.length === 0 && lost.cause === 'missing') return undefined;
      const texts = [...withData, options.startEmpty(service)].map(
        ({ action, command, copy }) => `${copy ? describeCopy(view, copy, lost, service) : ''}to ${action}: ${command}`,
      );
      return texts.join('; ');
    };
  },
};

function describeCopy(
  view: View,
  { NodeID, StateAt }: VolumeCopy,
  { node, cause }: LostGroup,
  service: Service,
): string {
  const stops = [...view.tasksOfNode(node.ID)]
    .filter(({ ServiceID, Status }) => ServiceID === service.ID && Status?.State !== 'orphaned') // which is written a day later
    .map(({ UpdatedAt }) => Date.parse(UpdatedAt));
  const before_ms = Math.max(...stops) - Date.parse(StateAt);
  const age = before_ms > 0 ? `, ${formatSpan(before_ms)} before its task was lost` : '';
  const isAutomatic = cause === 'down' && failsOver(service.Spec?.Labels);
  const automatic = isAutomatic ? ', which is promoted automatically unless shoal status says otherwise' : '';
  return `${nodeNameByID(view, NodeID)} has a copy${StateAt && ` from ${shortTime(StateAt)}`}${age}${automatic}; `;
}
