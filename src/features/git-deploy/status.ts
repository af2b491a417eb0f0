import { type FeatureStatus, newProblem } from '../../manager/status/judgement.js';
import { abbreviatedList } from '../../model/node/node-names.js';
import type { Problem } from '../../model/status/report.js';
import type { GitSource } from '../../model/types.js';
import { acceptLossFlagName } from '../../model/volume/data-loss.js';
import type { View } from '../../store/view.js';
import type {} from './problem-codes.js';
import { driftedServicesOf, findUnpulledRun, lastAttemptOf, openRunOf, runStatusOf, sourceStateOf } from './runs.js';
import { describeCommit, formatGitLocation, redeployCommand } from './wording.js';

const watchedSources = (view: View) => [...view.list('GitSource')].filter(({ Settings }) => Settings!.IsWatched);

/** Only for watched stacks: somebody has seen the outcome of any other run. */
export const gitStatus: FeatureStatus = {
  problems: (view, now_ms) =>
    watchedSources(view).flatMap((source) => {
      const state = sourceStateOf(view, source, now_ms);
      if (state === 'revoked') return revokedProblem(source);
      return state === 'watching' ? [accessProblem(source) ?? [], commitProblem(view, source) ?? []].flat() : [];
    }),
  notices: (view) =>
    watchedSources(view).flatMap((source) => [driftNotice(view, source) ?? [], pauseNotice(source) ?? []].flat()),
};

function revokedProblem({ ID: stack, Settings }: GitSource): Problem {
  return newProblem('git-token-revoked', stack, {
    Severity: 'warning',
    Message: `New commits of stack ${stack} are not deployed: its access token has expired or was removed`,
    Remedy: `To deploy them again, repeat "shoal stack deploy --git" for ${formatGitLocation(Settings!)} with a valid token. To stop watching:`,
    Command: `shoal git rm ${stack}`,
    Facts: { stack },
  });
}

function accessProblem(source: GitSource): Problem | undefined {
  const [stack, run] = [source.ID, openRunOf(source)];
  // A run keeps its error while it is tried again.
  const Details = run?.Error || source.PollFailure;
  if (Details === '') return undefined;
  return newProblem('git-unreachable', stack, {
    Severity: 'warning',
    Message: `Stack ${stack} cannot be updated from ${source.Settings!.URL}`,
    Details,
    Remedy: 'Shoal keeps trying. To try now:',
    Command: redeployCommand(stack),
    Facts: { stack },
  });
}

function commitProblem(view: View, source: GitSource): Problem | undefined {
  const [stack, attempt] = [source.ID, lastAttemptOf(source)];
  const run = attempt && runStatusOf(view, attempt);
  if (run?.State !== 'failed' && run?.State !== 'blocked') return undefined;
  const [subject, commit] = [`${stack}/${run.Number}`, run.Commit ? `commit ${describeCommit(run)}` : 'its repository'];
  const words = {
    Severity: 'warning',
    Details: run.Error,
    Facts: { stack, commit: run.Commit, author: run.Author },
  } as const;
  if (run.State === 'blocked')
    return newProblem('git-deployment-blocked', subject, {
      ...words,
      Message: `Stack ${stack} would lose data or protection with ${commit}`,
      Remedy: 'Nothing was changed. Push a commit that keeps it, or accept the loss:',
      Command: redeployCommand(stack, `--${acceptLossFlagName}`),
    });
  const remedy = findUnpulledRun(view, source)
    ? 'A node could not reach the registry, and Shoal keeps trying. To try now'
    : 'Push a fix. If the cause is not in the commit';
  return newProblem('git-deployment-failed', subject, {
    ...words,
    Message: `Stack ${stack} has failed to deploy ${commit}`,
    Remedy: `${remedy}, run "${redeployCommand(stack)}". To read the log:`,
    Command: `shoal git logs --run ${run.Number} ${stack}`,
  });
}

function driftNotice(view: View, source: GitSource): Problem | undefined {
  const [stack, services] = [source.ID, openRunOf(source) ? [] : driftedServicesOf(view, source)];
  if (services.length === 0) return undefined;
  return newProblem('git-drift', stack, {
    Severity: 'warning',
    Message: `Stack ${stack} has drifted from git: ${abbreviatedList(services)} changed outside its repository`,
    Remedy:
      'The next commit that touches the stack undoes that, or waits if it would lose data or protection. To undo it now:',
    Command: redeployCommand(stack),
    Facts: { stack, services: services.join() },
  });
}

function pauseNotice({ ID: stack, IsPaused }: GitSource): Problem | undefined {
  if (!IsPaused) return undefined;
  return newProblem('git-paused', stack, {
    Severity: 'warning',
    Message: `New commits of stack ${stack} are not deployed: watching is paused`,
    Remedy: 'To resume it:',
    Command: `shoal git resume ${stack}`,
    Facts: { stack },
  });
}
