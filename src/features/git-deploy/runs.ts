import { isOneOf } from '../../model/collections.js';
import { complete } from '../../model/encoding/codec.js';
import { hasReason } from '../../model/reasons/reasons.js';
import { isNetworkFailure } from '../../model/service/registry-failure.js';
import type {
  AccessToken,
  GitRun,
  GitRunOutcome,
  GitRunStatus,
  GitSource,
  GitSourceState,
  Service,
} from '../../model/types.js';
import { type View, wholeView } from '../../store/view.js';
import { servicesChangedSince } from '../stacks/history/differences.js';
import { userDeploymentsOf } from '../stacks/history/entries.js';
import { objectsOfStack } from '../stacks/stack-objects.js';

// What follows from a GitSource. All of it is pure, and a new leader needs nothing else.

/** Each has its log in the replicated state. */
const runs_max = 5;

/** The name has a character that users' tokens cannot have. */
export const ownTokenName = (stack: string) => `git:${stack}`;

export const tokenOfSource = (view: View, { TokenID }: GitSource): AccessToken | undefined =>
  wholeView(view).get('AccessToken', TokenID);

export function sourceStateOf(view: View, source: GitSource, now_ms: number): GitSourceState {
  const token = tokenOfSource(view, source);
  if (source.DeploymentID !== '' && objectsOfStack(view, 'Service', source.ID).length === 0) return 'removed';
  if (token === undefined || Date.parse(token.Spec!.ExpiresAt) <= now_ms) return 'revoked';
  if (!source.Settings!.IsWatched) return 'manual';
  return source.IsPaused ? 'paused' : 'watching';
}

export const isRunOpen = ({ State }: Pick<GitRunStatus, 'State'>): boolean =>
  isOneOf(State, ['queued', 'running', 'retrying']);

/** The first run that has not ended. */
export const openRunOf = ({ Runs }: GitSource): GitRun | undefined => Runs.find(isRunOpen);

/** The run that decided what the stack has now, or why it lacks a commit. */
export const lastAttemptOf = ({ Runs }: GitSource): GitRun | undefined =>
  Runs.findLast(({ State }) => isOneOf(State, ['deployed', 'failed', 'blocked']));

/** Of the last attempt. '' if a later run may have deployed its commit just before it was cancelled. */
export function lastDigestOf(source: GitSource): string {
  const { Number: last = 0, Digest = '' } = lastAttemptOf(source) ?? {};
  return source.Runs.some((run) => run.Number > last && run.State === 'cancelled' && run.Digest !== '') ? '' : Digest;
}

/** The last attempt, if its release was rolled back because a node could not reach a registry, and nobody has changed the stack since. */
export function findUnpulledRun(view: View, source: GitSource): GitRun | undefined {
  const [run, whole] = [lastAttemptOf(source), wholeView(view)];
  const deployment = run && whole.get('Deployment', run.DeploymentID);
  if (deployment?.Outcome?.State !== 'failed' || !isNetworkFailure(deployment.Outcome.Message)) return undefined;
  // The message alone may quote a program's own network error.
  const lacksImage = ({ UpdateStatus }: Service) =>
    UpdateStatus !== null && hasReason(UpdateStatus, 'image-unavailable');
  if (!objectsOfStack(whole, 'Service', source.ID).some(lacksImage)) return undefined;
  const isLatest = userDeploymentsOf(whole, source.ID).at(-1)?.ID === deployment.ID;
  return isLatest && driftedServicesOf(view, source).length === 0 ? run : undefined;
}

/** The commit that the stack's services are from, also after a rollback; undefined before its first deployment. */
export function deployedCommitOf(view: View, source: GitSource): string | undefined {
  const whole = wholeView(view);
  let restored = Number.POSITIVE_INFINITY;
  for (const entry of userDeploymentsOf(whole, source.ID).toReversed()) {
    const isUndone = entry.Outcome?.State === 'failed' && servicesChangedSince(whole, entry).length > 0;
    if (entry.Number > restored || isUndone) continue;
    // A later commit that changed nothing may have begun to use the variable.
    if (entry.ID === source.DeploymentID && lastAttemptOf(source)?.State === 'deployed')
      return source.Runs.findLast(({ State }) => isOneOf(State, ['deployed', 'unchanged']))!.Commit;
    if (entry.RolledBackTo) restored = entry.RolledBackTo;
    else if (entry.Author?.Name === tokenOfSource(view, source)?.Spec?.Name && entry.Author?.Commit)
      return entry.Author.Commit;
  }
  return source.Runs.findLast(({ State }) => State === 'deployed')?.Commit;
}

/** Commits that touch nothing of the stack must not push out the others. */
export function withNewRun(source: GitSource, fields: Pick<Partial<GitRun>, 'Commit' | 'Options'>): GitSource {
  const run = complete('GitRun', { ...fields, Number: (source.Runs.at(-1)?.Number ?? 0) + 1, State: 'queued' });
  const others = source.Runs.filter(({ State }) => State !== 'unchanged');
  const Runs = others.filter((one, at) => at > others.length - runs_max || one === lastAttemptOf(source));
  return { ...source, Runs: [...Runs, run] };
}

export function withChangedRun(source: GitSource, number: number, fields: Partial<GitRun>): GitSource {
  return { ...source, Runs: source.Runs.map((run) => (run.Number === number ? { ...run, ...fields } : run)) };
}

/** The next poll finds the head again, because no run has finished with it. */
export function withCancelledRuns(source: GitSource, cause: string, applies = (_run: GitRun) => true): GitSource {
  const cancelled = source.Runs.filter((run) => isRunOpen(run) && applies(run));
  const Runs = source.Runs.map(
    (run): GitRun => (cancelled.includes(run) ? { ...run, State: 'cancelled', Error: cause } : run),
  );
  return cancelled.length === 0 ? source : { ...source, Runs, Commit: '' };
}

const outcomes: Readonly<Record<string, GitRunOutcome>> = {
  pending: 'deploying',
  succeeded: 'succeeded',
  failed: 'failed',
  superseded: 'superseded',
};

/** The stack's history knows how a deployment went, also if it is rolled back much later. */
export function runStatusOf(view: View, run: GitRun): GitRunStatus {
  const { State, StartedAt, Commit, Author, Subject, DeploymentID } = run;
  const status = { Number: run.Number, State, StartedAt, Commit, Author, Subject, Error: run.Error, Deployment: 0 };
  const deployment = view.get('Deployment', DeploymentID);
  if (deployment === undefined) return status;
  const { State: outcome = '', Message = '' } = deployment.Outcome ?? {};
  return { ...status, State: outcomes[outcome] ?? State, Error: Message, Deployment: deployment.Number };
}

/** The services that somebody has changed, added or removed since the stack was last deployed from git. */
export function driftedServicesOf(view: View, source: GitSource): string[] {
  const whole = wholeView(view);
  const services = objectsOfStack(whole, 'Service', source.ID);
  if (source.DeploymentID === '' || services.length === 0) return [];
  const deployment = whole.get('Deployment', source.DeploymentID);
  if (deployment === undefined) return services.map(({ Spec }) => Spec!.Name); // other deployments have pushed it out
  // An automatic rollback is no drift, and comparing specifications is slow.
  const touched = services.filter(({ LastChange }) => (LastChange?.At ?? '') > deployment.CreatedAt);
  const isTouched = (name: string) => touched.some(({ Spec }) => Spec!.Name === name) || !whole.byName('Service', name);
  if (touched.length === 0 && !deployment.Content!.Services.some(({ Spec }) => isTouched(Spec!.Name))) return [];
  return servicesChangedSince(whole, deployment).filter(isTouched);
}
