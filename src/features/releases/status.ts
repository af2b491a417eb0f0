import { isPaused } from '../../manager/reconcile/policy.js';
import type { ServiceRules } from '../../manager/services/service-rules.js';
import { type FeatureStatus, newProblem } from '../../manager/status/judgement.js';
import { awaitsVerdict } from '../../manager/status/update-report.js';
import { hasNewTaskSpec, isWatched, releaseDefaultsOf } from '../../model/service/release.js';
import { isJob } from '../../model/service/service-mode.js';
import type { Release, Service } from '../../model/types.js';
import type { View } from '../../store/view.js';

const progress = {
  comparing: 'Shoal is trying the previous version',
  reverting: 'It is being rolled back',
} as Record<string, string | undefined>;

/** The services that have not left the release. */
export const servicesOfRelease = (view: View, { ID, ServiceIDs }: Release): Service[] =>
  ServiceIDs.flatMap((id) => view.get('Service', id) ?? []).filter(({ OpenRelease }) => OpenRelease?.ID === ID);

/** A service whose update is paused, or has been rolled back, says so itself. */
export const releaseStatus: FeatureStatus = {
  problems: (view) =>
    [...view.list('Release')].flatMap((release) => {
      const [{ ID, Stack, Phase, Fault, Remark }, members] = [release, servicesOfRelease(view, release)];
      const isShown =
        members.every(({ Spec }) => Phase === 'failed' && isJob(Spec!.Mode)) ||
        members.some((one) => isPaused(one.UpdateStatus) && !awaitsVerdict(view, one));
      const state = isShown ? '' : (progress[Phase] ?? Remark);
      const service = Fault && view.get('Service', Fault.ServiceID);
      if (!state || !service) return [];
      const canAccept = Phase === 'comparing' && Stack !== '';
      return newProblem('release-failing', ID, {
        Severity: 'warning',
        Message: `The release of ${service.Spec!.Name} does not work`,
        Details: `${Fault.Message}. ${state}.`,
        Remedy:
          Phase === 'failed'
            ? 'Fix the cause, and deploy the stack again.'
            : `Check the service's log, and the servers that it uses.${canAccept ? ' To keep the release whatever it does:' : ''}`,
        Command: canAccept ? `shoal stack accept ${Stack}` : '',
        Facts: { service: service.Spec!.Name, serviceID: service.ID },
      });
    }),
};

export const releaseWatchRules: ServiceRules = {
  shown(service, view) {
    if (!service.Release) return service;
    const release =
      hasNewTaskSpec(service) && isWatched(service) ? view.get('Release', service.OpenRelease!.ID) : undefined;
    const WatchedUntil = release?.Phase === 'watching' ? release.WatchedUntil : undefined;
    return { ...service, WatchedUntil, ReleaseDefaults: releaseDefaultsOf(service) };
  },
};
