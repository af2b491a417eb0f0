import { type FeatureStatus, newProblem, serviceProblem } from '../../../manager/status/judgement.js';
import { nodeNameByID } from '../../../model/node/node-names.js';
import { isRehearsal, recoveryLabels } from '../../../model/recovery.js';
import type { Problem } from '../../../model/status/report.js';
import { joinedNames } from '../../../model/text.js';
import type { View } from '../../../store/view.js';
import { coverageProblems, ownDiskProblems } from '../backups/cluster-coverage.js';
import { isStillLost, recoveryID } from './progress.js';

export const recoveryStatus: FeatureStatus = {
  problems: (view) => [
    ...recoveryProblems(view),
    ...heldServiceProblems(view),
    ...coverageProblems(view),
    ...ownDiskProblems(view),
  ],
};

function* recoveryProblems(view: View): Iterable<Problem> {
  if (isRehearsal(view.cluster()))
    yield newProblem('rehearsal', '', {
      Severity: 'warning',
      Message: 'This cluster is a rehearsal of a restore',
      Remedy: 'It makes no backups and orders no certificates. To end it, run on each of its machines:',
      Command: 'shoal swarm leave --force',
    });
  const recovery = view.get('Recovery', recoveryID);
  if (recovery?.IsFinished !== false) return;
  const machines = recovery.Nodes.filter(({ IsReplaced }) => !IsReplaced).map(
    ({ Replacement }) => `${Replacement} to join`,
  );
  const data = recovery.Data.filter((one) => isStillLost(view, one)).map(
    ({ Services }) => `the data of ${Services[0]}`,
  );
  yield newProblem('recovery-unfinished', '', {
    Severity: 'error',
    Message: 'The restore of the cluster is not finished',
    Details: `It waits for ${[...new Set([...machines, ...data])].join(', ') || 'the removal of the lost nodes'}`,
    Remedy: 'To see its progress, and to retry what has failed:',
    Command: 'shoal swarm restore --resume',
  });
}

export function heldServiceProblems(view: View): Problem[] {
  const { hold } = recoveryLabels;
  return [...view.list('Service')]
    .filter(({ Spec }) => hold.read(Spec?.Labels))
    .map((service) =>
      serviceProblem('recovery-hold', service, {
        Severity: 'error',
        Message: `${service.Spec?.Name} is held: ${hold.read(service.Spec?.Labels)}`,
        Details: describePlaces(view, service.Spec!.Name),
        Remedy: 'Provide or check the data, or change the mount. Then start it:',
        Command: `shoal service update --detach --label-add ${hold}=off ${service.Spec?.Name}`,
      }),
    );
}

function describePlaces(view: View, serviceName: string): string {
  const names = [...view.list('VolumeLocation')]
    .filter(
      ({ ServiceName, NodeID }) => ServiceName === serviceName && view.get('Node', NodeID)?.Status?.State === 'ready',
    )
    .map(({ NodeID }) => nodeNameByID(view, NodeID));
  return names.length === 0 ? '' : `It will run on ${joinedNames([...new Set(names)], 'and')}`;
}
