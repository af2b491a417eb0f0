import { isDeepStrictEqual } from 'node:util';
import { culpritOf } from '../../../manager/status/spec-outcome.js';
import { isOneOf } from '../../../model/collections.js';
import { hasFailedRelease } from '../../../model/service/release.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { Deployment, Service } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { deploymentsOf, specIn } from './entries.js';
import { judgeRecordedSpec } from './outcomes.js';
import { isImageUpdate, mayHaveWorked } from './summary.js';

/** The entries that seemed to work until one of their releases failed, with their new outcomes. No rollback must lead to them. */
export function findLateFailures(view: View, now_ms: number): Deployment[] {
  const failed = new Map<string, Deployment>();
  for (const service of [...view.list('Service')].filter(hasFailedRelease)) {
    const [name, { State, Message: cause }] = [service.Spec!.Name, service.Release!];
    for (const entry of entriesWithRelease(view, service).filter(mayHaveWorked)) {
      const { state, message = '' } = judgeRecordedSpec(view, entry, specIn(entry, name)!, now_ms);
      const isUndone = State === 'rolled-back' && isOneOf(state, ['superseded', 'failed']);
      if (!isUndone && state !== 'failed') continue;
      const Message = isUndone ? `${name} was rolled back: ${culpritOf({ view, service, now_ms }) ?? cause}` : message;
      failed.set(entry.ID, { ...entry, Outcome: { State: 'failed', Message } });
    }
  }
  return [...failed.values()];
}

/** The entry that began the service's release, and later deployments that kept it. None for that of a `service update`. */
function entriesWithRelease(view: View, service: Service): Deployment[] {
  const [name, { DeploymentID, Build }] = [service.Spec!.Name, service.Release!];
  const all = deploymentsOf(view, stackOf(service));
  const templateIn = (entry: Deployment | undefined) => specIn(entry, name)?.TaskTemplate;
  const changes = ({ Steps }: Deployment) => Steps.some(({ ID, Action }) => ID === service.ID && Action !== 'none');
  if (DeploymentID === '') {
    const last = all.findLast(changes);
    const isUndone = service.FollowedImage?.RolledBack.some(({ Digest }) => Digest === Build);
    return isUndone && last && isImageUpdate(last) && templateIn(last)?.ContainerSpec?.Image.endsWith(Build)
      ? [last]
      : [];
  }
  const entries = all.filter((one) => !isImageUpdate(one));
  const onlyScales = (at: number) =>
    isDeepStrictEqual(templateIn(entries[at]), templateIn(entries[at - 1])) &&
    !isDeepStrictEqual(specIn(entries[at], name)?.Mode, specIn(entries[at - 1], name)?.Mode);
  const first = entries.findLastIndex((one, at) => changes(one) && !onlyScales(at));
  return (first < 0 ? [] : entries.slice(first)).filter(
    (one) => isDeepStrictEqual(templateIn(one), templateIn(entries[first])) && !one.AlreadyBroken.includes(name),
  );
}
