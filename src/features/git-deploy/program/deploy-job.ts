import { finished } from 'node:stream/promises';
import { DaemonError } from '../../../cli/base/errors.js';
import { confineGitTo } from '../../../cli/base/files/git-files.js';
import { ComposeError } from '../../../compose/errors.js';
import { messageOf } from '../../../model/errors.js';
import { abbreviatedList } from '../../../model/node/node-names.js';
import { hasReason } from '../../../model/reasons/reasons.js';
import { isNetworkFailure } from '../../../model/service/registry-failure.js';
import { BuildFailure } from '../../stacks/cli/build/build-job.js';
import type { DeployJob, ProgramReport, ProgramResult } from '../protocol.js';
import { describeCommit, missingRefText, redeployCommand } from '../wording.js';
import { checkOut, checkoutOf, fetchHead } from './checkout.js';
import { createRunContext, RunOutput } from './client-context.js';
import type { DaemonConnection } from './daemon-connection.js';
import { adviceOnVariables, deployCommit, UnchangedCommit } from './deploy-commit.js';
import { type GitCommand, LocationError, RepositoryError } from './git-command.js';
import { findHeads } from './refs.js';
import { RepositoryFiles } from './repository-files.js';

/** Fetches the head, and deploys it. Rejects if the repository cannot be read. */
export async function runDeployJob(job: DeployJob, git: GitCommand, daemon: DaemonConnection): Promise<ProgramResult> {
  confineGitTo(git.repository);
  const files = new RepositoryFiles(checkoutOf(git), job);
  const output = new RunOutput(daemon, files);
  let commit: ProgramReport;
  try {
    commit = await fetchCommit(job, git, daemon);
  } catch (error) {
    if (!(error instanceof RepositoryError)) throw error;
    return { state: 'failed', error: error.message, cause: causeOf(error) };
  }
  try {
    const context = await createRunContext(job, daemon, files, output);
    const { Commit = '', Author = '', Subject = '' } = commit;
    context.client.claim!({ Commit, User: claimText(Author, 64), Message: claimText(Subject, 200) });
    await deployCommit(context, job, files, daemon);
    return { state: 'deployed', error: '' };
  } catch (error) {
    if (error instanceof UnchangedCommit) return { state: 'unchanged', error: '' };
    const isOfFiles = error instanceof ComposeError && !buildFailureOf(error);
    const advice = isOfFiles ? adviceOnVariables(job, files) : adviceOnRights(job, error);
    return {
      state: stateAfter(error),
      error: output.clean(error instanceof DaemonError ? error.answer : messageOf(error)) + advice,
      cause: causeOf(error),
    };
  } finally {
    await finished(output.end());
  }
}

async function fetchCommit({ access, settings, options }: DeployJob, git: GitCommand, daemon: DaemonConnection) {
  try {
    const [head] = await findHeads(git, access.url, [options?.KeptCommit ?? settings.Ref]);
    if (!head?.commit) {
      const branches = head?.branches.length ? `Its branches: ${abbreviatedList(head.branches)}` : 'It has no branches';
      throw new LocationError(`${missingRefText(settings.Ref)}. ${branches}.`);
    }
    await daemon.call('report', { Commit: head.commit });
    const commit = await fetchHead(git, access.url, head);
    await daemon.call('report', commit);
    await daemon.call('log', `Commit ${describeCommit(commit)}\n`);
    await checkOut(git, access.url, commit.Commit!);
    return commit;
  } finally {
    const KnownHosts = git.knownHosts;
    git.forgetCredentials();
    if (KnownHosts !== access.knownHosts) await daemon.call('report', { KnownHosts });
  }
}

const causeOf = (error: unknown) => (error instanceof LocationError ? 'location' : undefined);

function adviceOnRights({ stack }: DeployJob, error: unknown): string {
  if (!(error instanceof DaemonError && error.status === 403)) return '';
  return `\nChange the Compose file. Or, only if all who can push may have root access to the nodes: ${redeployCommand(stack, '--git-role admin')}`;
}

const claimText = (text: string, length: number) =>
  [...text.replace(/[\p{C}\p{Zl}\p{Zp}]/gu, ' ')].slice(0, length).join('');

const buildFailureOf = (error: unknown) =>
  error instanceof Error && error.cause instanceof BuildFailure ? error.cause : undefined;

/** A step of a build may also fail for lack of a network, but nothing tells that from a broken commit. */
function stateAfter(error: unknown): ProgramResult['state'] {
  if (error instanceof DaemonError) {
    if (hasReason({ Reasons: error.Reasons ?? [] }, 'data-at-risk')) return 'blocked';
    return [502, 503, 504].includes(error.status) ? 'retrying' : 'failed';
  }
  const text = buildFailureOf(error)?.message;
  return text === '' || isNetworkFailure(text ?? '') ? 'retrying' : 'failed';
}
