import { newProblem, serviceProblem } from '../../../manager/status/judgement.js';
import { rollbackShown_ms } from '../../../manager/status/update-report.js';
import { abbreviatedList } from '../../../model/node/node-names.js';
import type { Problem } from '../../../model/status/report.js';
import type { Service } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import type { ImageFindings } from '../checks/findings.js';
import { findingsOf } from '../checks/findings.js';
import { followedImageOf } from '../followed-image.js';
import { followPolicyOf, imageLabels } from '../labels.js';
import { type ImageVerdict, imageVerdictOf } from '../verdict.js';
import { nameOfNewer } from './wording.js';

/** Registries stumble, and nothing waits for their answer. */
const failureTolerated_ms = 15 * 60_000;
const causesShown_max = 3;

interface Follower {
  service: Service;
  findings: ImageFindings;
  /** By the registry's last answer, so that a failed check does not end a problem for a moment. */
  verdict: ImageVerdict | undefined;
}

/** What needs attention among the services that follow their images. Those with the same cause and remedy are one problem. */
export function imageProblems(view: View, now_ms: number): Problem[] {
  const followers: Follower[] = [];
  for (const service of view.list('Service')) {
    const findings = findingsOf(view, service);
    if (findings === undefined) continue;
    const answered = { ...findings, failure: undefined };
    const verdict = mayBeHeldBack(service) ? imageVerdictOf(view, service, answered, now_ms) : undefined;
    followers.push({ service, findings, verdict });
  }
  const having = (code: ImageVerdict['code']) => followers.filter(({ verdict }) => verdict?.code === code);
  const failing = followers.filter(
    ({ findings: { failure } }) => failure && now_ms - failure.since_ms >= failureTolerated_ms,
  );
  return [
    ...Array.from(
      Map.groupBy(failing, ({ findings }) => findings.registry),
      failingProblem,
    ),
    ...Array.from(Map.groupBy(having('reported'), presentNameOf), outdatedProblem),
    ...having('rolled-back')
      .filter(({ verdict }) => now_ms - (verdict?.since_ms ?? now_ms) < rollbackShown_ms)
      .map(rollbackProblem),
    ...having('pull-failed').map(pullProblem),
    ...followers.filter(lacksBackup).map(backupProblem),
  ];
}

/** The verdicts on other services are no problem, and those with a window take too long to be made every second. */
function mayBeHeldBack(service: Service): boolean {
  const { RolledBack, BackupsFrom, HasMissedWindow } = followedImageOf(service);
  const awaitsBackup = BackupsFrom !== '' || HasMissedWindow;
  return RolledBack.length > 0 || awaitsBackup || followPolicyOf(service.Spec)?.action === 'report';
}

/** Also during the next window's backup, which may be as late. */
function lacksBackup({ service, verdict }: Follower): boolean {
  if (verdict?.code === 'backing-up') return followedImageOf(service).HasMissedWindow;
  return verdict?.code === 'backup-failed' || verdict?.code === 'backup-late';
}

type Group = [subject: string, followers: Follower[]];

const presentNameOf = ({ findings: { repository, present } }: Follower) => `${repository}:${present.tag}`;
const newerNameOf = (one: Follower) => nameOfNewer(presentNameOf(one), one.verdict?.candidate?.image);
const distinct = (texts: readonly string[]) => [...new Set(texts)].sort();

function servicesOf(followers: readonly Follower[]) {
  const names = distinct(followers.map(({ service }) => service.Spec?.Name ?? ''));
  const only = names.length === 1 ? { service: names[0]!, serviceID: followers[0]!.service.ID } : undefined;
  return {
    list: abbreviatedList(names),
    Command: `shoal service outdated${only ? ` ${only.service}` : ''}`,
    Facts: { services: names.join(','), ...only },
  };
}

function failingProblem([registry, followers]: Group): Problem {
  const { list, Command, Facts } = servicesOf(followers);
  const causes = distinct(followers.map(({ findings }) => findings.failure?.message ?? ''));
  return newProblem('image-check-failed', registry, {
    Severity: 'warning',
    Message: `${registry} cannot be checked for newer images for ${list}`,
    Details: causes.slice(0, causesShown_max).join('. '),
    Remedy:
      'Automatic updates wait until a check succeeds. If the registry requires credentials, deploy with --with-registry-auth. To check now:',
    Command,
    Facts: { ...Facts, registry },
  });
}

function outdatedProblem([image, followers]: Group): Problem {
  const { list, Command, Facts } = servicesOf(followers);
  return newProblem('image-outdated', image, {
    Severity: 'warning',
    Message: `There is a newer image for ${list}`,
    Details: `${image} can be updated to ${distinct(followers.map(newerNameOf)).join(' or ')}`,
    Remedy: `Deploy the image, or enable automatic updates with ${imageLabels.action}=update.`,
    Command,
    Facts: { ...Facts, image },
  });
}

function rollbackProblem(follower: Follower): Problem {
  const { service, verdict } = follower;
  const image = verdict?.candidate?.image ?? '';
  return serviceProblem('image-rolled-back', service, {
    Severity: 'warning',
    Message: `The update of ${service.Spec?.Name} to ${newerNameOf(follower)} was rolled back`,
    Remedy: 'The service waits for the next new image. To retry this image:',
    Command: `shoal service update --image ${image} ${service.Spec?.Name}`,
    Facts: { image },
  });
}

function pullProblem(follower: Follower): Problem {
  const { service, verdict } = follower;
  return serviceProblem('image-pull-failed', service, {
    Severity: 'warning',
    Message: `The update of ${service.Spec?.Name} to ${newerNameOf(follower)} was rolled back, since a node could not pull the image`,
    Remedy: 'The update is retried later. To see the cause:',
    Command: `shoal service ps --no-trunc ${service.Spec?.Name}`,
    Facts: { image: verdict?.candidate?.image ?? '' },
  });
}

function backupProblem(follower: Follower): Problem {
  const { service, verdict } = follower;
  const remedy =
    verdict?.code === 'backup-failed'
      ? 'Fix the cause, and back up the volumes of the service'
      : `A backup has to succeed within ${imageLabels.window}: if it takes longer, widen the window`;
  return serviceProblem('image-backup-failed', service, {
    Severity: 'warning',
    Message: `The update of ${service.Spec?.Name} to ${newerNameOf(follower)} waits for a backup`,
    Details: verdict?.message ?? '',
    Remedy: `${remedy}. To update it without a backup:`,
    Command: `shoal service update --${imageLabels.backup.flag} off ${service.Spec?.Name}`,
    Facts: { image: verdict?.candidate?.image ?? '' },
  });
}
