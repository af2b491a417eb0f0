import { newID } from '../../../model/ids.js';
import type { Random } from '../../../model/random.js';
import { compareCodeUnits } from '../../../model/text.js';
import type { Delivery, Notification, NotifiedProblem, TrackedProblem } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { notifiedProblem, withoutAdvice } from './notified-problem.js';
import { servicesOf } from './shared-problems.js';
import { type Outlook, sightingOf } from './sightings.js';
import { isUntold } from './tracking.js';

/** In each list of a message. The others are counted. */
const listed_max = 20;

export const hasNews = ({ Problems, MoreOver }: Delivery): boolean => MoreOver > 0 || Problems.some(isUntold);

/** The fields that every message has. */
export function newMessageHeader(view: View, now_ms: number, random: Random) {
  const { ID: ClusterID = '', Spec } = view.cluster() ?? {};
  return { ID: newID(random), Time: new Date(now_ms).toISOString(), ClusterID, ClusterName: Spec?.Name ?? '' };
}

/** Makes all news the pending message. It counts as told in the same write, so that no later message has it again. */
export function withNextMessage(
  delivery: Delivery,
  outlook: Outlook,
  head: Pick<Notification, 'ID' | 'Time' | 'ClusterID' | 'ClusterName'>,
  includesLogs: boolean,
): Delivery {
  const begun: NotifiedProblem[] = [];
  const over: NotifiedProblem[] = [];
  const Problems = delivery.Problems.map((tracked): TrackedProblem => {
    if (!isUntold(tracked)) return tracked;
    if (tracked.Problem!.Until !== '') {
      over.push(tracked.Problem!);
      return { ...tracked, Told: 'over' };
    }
    const seen = sightingOf(outlook, tracked.Problem!)?.problem;
    const problem = seen ? notifiedProblem(seen, tracked.Problem!.Since, includesLogs) : tracked.Problem!;
    begun.push(problem);
    const Services = [...new Set([...tracked.Services, ...servicesOf(seen ?? problem)])];
    return { ...tracked, Problem: withoutAdvice(problem), Told: problem.Severity, Services, HasSpread: false };
  });
  const [Begun, Over] = [listed(begun), listed(over)];
  const Pending: Notification = {
    ...head,
    Begun,
    Over,
    MoreBegun: begun.length - Begun.length,
    MoreOver: over.length - Over.length + delivery.MoreOver,
    Open: Problems.filter(({ Problem }) => !Problem?.Until).length,
    IsTest: false,
    Deployments: [],
    MoreDeployments: 0,
  };
  return { ...delivery, Problems, MoreOver: 0, Pending };
}

/** Of those that are equally bad, problems of nodes and of the cluster come first: they cause those of services. */
function listed(problems: NotifiedProblem[]): NotifiedProblem[] {
  const rank = ({ Severity, Facts }: NotifiedProblem) => (Severity === 'error' ? 0 : 2) + (Facts.service ? 1 : 0);
  return problems.sort((a, b) => rank(a) - rank(b) || compareCodeUnits(a.ID, b.ID)).slice(0, listed_max);
}
