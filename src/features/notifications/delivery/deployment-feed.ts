import type { ApiType } from '../../../model/encoding/api-type.js';
import { complete } from '../../../model/encoding/codec.js';
import { toJSON } from '../../../model/encoding/message-json.js';
import { describeAuthor } from '../../../model/events/describe.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type {
  Delivery,
  Deployment,
  DeploymentFeed,
  NotificationInit,
  NotifiedDeployment,
  Receiver,
} from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { isImageUpdate, summaryOf } from '../../stacks/history/summary.js';
import { dropLeastImportant } from '../formats/deployment-text.js';
import { cutToBytes } from '../formats/plain-text.js';
import { judgeImageTrials } from './image-trials.js';

/** All go into the next message. The others are counted. */
const queued_max = 20;
const text_bytes_max = 500;

/** Queues the outcomes that are new since `before`. All of it is stored, so the next leader neither repeats nor skips one. */
export function advanceFeed(
  view: View,
  { Spec, Version }: Receiver,
  before: DeploymentFeed | null,
  now_ms: number,
): DeploymentFeed | null {
  const { IncludesDeployments, IncludesImageUpdates } = Spec!;
  if (!IncludesDeployments && !IncludesImageUpdates) return null;
  const feed = before ?? complete('DeploymentFeed', { Index: Version!.Index, Since: new Date(now_ms).toISOString() });
  const written = [...view.list('Deployment')]
    .filter((entry) => entry.Version!.Index > feed.Index && hasOutcome(entry))
    .sort((a, b) => a.Version!.Index - b.Version!.Index);
  const { Trials, decided } = judgeImageTrials(view, feed);
  const Queued = [...feed.Queued, ...[...written, ...decided.filter(hasOutcome)].map(notifiedDeployment)].filter(
    ({ Kind }) => (Kind === 'image-update' ? IncludesImageUpdates : IncludesDeployments),
  );
  const Dropped = feed.Dropped + Math.max(0, Queued.length - queued_max);
  while (Queued.length > queued_max) dropLeastImportant(Queued);
  return { ...feed, Index: written.at(-1)?.Version?.Index ?? feed.Index, Trials, Queued, Dropped };
}

/** Makes the queued outcomes the pending message. */
export function withDeploymentMessage(delivery: Delivery, header: NotificationInit): Delivery {
  const { Queued: Deployments, Dropped: MoreDeployments } = delivery.Feed!;
  const Pending = complete('Notification', { ...header, Deployments, MoreDeployments });
  return { ...delivery, Pending, Feed: { ...delivery.Feed!, Queued: [], Dropped: 0 } };
}

const hasOutcome = ({ Author, Outcome }: Deployment) =>
  Author !== null && Outcome !== null && Outcome.State !== 'pending';

function notifiedDeployment(entry: Deployment): NotifiedDeployment {
  const [Stack, author] = [stackOf(entry), entry.Author!];
  return {
    Kind: isImageUpdate(entry) ? 'image-update' : entry.RolledBackTo > 0 ? 'rollback' : 'deployment',
    Stack,
    Service: Stack === '' ? entry.Steps[0]!.Name : '',
    Number: entry.Number,
    StartedAt: entry.CreatedAt,
    State: entry.Outcome!.State,
    Reason: cutToBytes(entry.Outcome!.Message, text_bytes_max),
    Changes: cutToBytes(summaryOf(Stack, toJSON('Deployment', entry) as ApiType<Deployment>), text_bytes_max),
    By: isImageUpdate(entry) ? '' : describeAuthor(author),
    Message: author.Message,
    Commit: author.Commit,
  };
}
