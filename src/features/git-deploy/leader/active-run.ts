import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { gitBuildGrantWarning } from '../../../model/access/build-grant.js';
import { timestamp } from '../../../model/async/clock.js';
import { complete } from '../../../model/encoding/codec.js';
import type { GitRun, GitSettings, GitSource } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { deploymentsOf, userDeploymentsOf } from '../../stacks/history/entries.js';
import type { DeployJob, ProgramReport, ProgramResult } from '../protocol.js';
import {
  findUnpulledRun,
  lastDigestOf,
  openRunOf,
  ownTokenName,
  tokenOfSource,
  withCancelledRuns,
  withChangedRun,
} from '../runs.js';
import { formatGitLocation, redeployCommand } from '../wording.js';
import { accessOf, describeFailure, errorTextOf, secretsOfSource } from './access.js';
import { type GitContext, storeGitChanges, updateSource } from './leader-context.js';
import { RunLogWriter } from './run-log-writer.js';
import { describeProgramError, ProgramEnded, runProgram } from './run-program.js';

/** A container also ends with its engine, but a commit that exhausts its memory would do so for ever. */
const crashes_max = 3;
const knownHostsLength_max = 16_384;

type AttemptResult = ProgramResult & { crashes?: number };

/** Marks the source's next run as running. A run that was interrupted keeps its beginning. */
export function withClaimedRun(view: View, source: GitSource, run: GitRun, now: string): GitSource {
  const first = run.State === 'queued' && {
    StartedAt: now,
    FormerDeployment: deploymentsOf(view, source.ID).at(-1)?.Number ?? 0,
  };
  const claimed = withChangedRun(source, run.Number, { ...first, State: 'running', Attempts: run.Attempts + 1 });
  return { ...claimed, Commit: headAfter(source, run, run.Commit) };
}

/** A kept commit is not the head: the next poll would take the head for new, even if it was rolled back. */
const headAfter = (source: GitSource, { Options }: GitRun, commit: string) =>
  (!Options?.KeptCommit && commit) || source.Commit;

/** One attempt of a run that this manager has claimed. */
export class ActiveRun {
  readonly #abort = new AbortController();
  readonly #log: RunLogWriter;
  readonly #run: GitRun;

  constructor(
    private readonly context: GitContext,
    private readonly source: GitSource,
  ) {
    this.#run = openRunOf(source)!;
    this.#log = new RunLogWriter(context, { stack: source.ID, number: this.#run.Number }, secretsOfSource(source));
  }

  /** Its state in the source; undefined once somebody has cancelled it, or another leader has taken it over. */
  findIn(source: GitSource | undefined): GitRun | undefined {
    const run = source && source.CreatedAt === this.source.CreatedAt ? openRunOf(source) : undefined;
    return run?.State === 'running' && run.Number === this.#run.Number && run.Attempts === this.#run.Attempts
      ? run
      : undefined;
  }

  abort(): void {
    this.#abort.abort();
  }

  /** Rejects if the result cannot be stored. The run is then claimed again. */
  async complete(): Promise<void> {
    const isDeployed = findDeploymentOf(this.context.manager.view, this.source, this.#run) !== undefined;
    const result = isDeployed ? { state: 'deployed' as const, error: '' } : await this.#runProgram();
    if (this.#abort.signal.aborted) return this.#log.flush();
    await this.#log.flush();
    await this.#update((source, run, view) => this.#withResult(view, source, run, result));
  }

  async #runProgram(): Promise<AttemptResult> {
    const { context, source } = this;
    let isJobTaken = false;
    if (this.#run.Attempts > 1) this.#log.add(`Attempt ${this.#run.Attempts}\n`);
    try {
      const { state, error, cause } = await runProgram(await context.startGit(), {
        calls: {
          job: async () => {
            if (isJobTaken) throw new Error('the job was handed over'); // before the program has read anything of the repository
            isJobTaken = true;
            return this.#job();
          },
          log: async (text) => this.#log.add(String(text)),
          report: (report) => this.#record(report),
          requireBuilds: () => this.#requireBuilds(),
          isLocalBase: (image, builderID) => context.isLocalBase(source.ID, String(image), String(builderID)),
        },
        serveAPI: (connection) => context.serve(connection, { tokenID: source.TokenID, stack: source.ID }),
        clock: context.clock,
        signal: this.#abort.signal,
      });
      const known = (['retrying', 'blocked', 'unchanged', 'deployed'] as const).find((one) => one === state);
      return { state: known ?? 'failed', error: String(error), cause };
    } catch (error) {
      const crashes = this.#run.Crashes + Number(error instanceof ProgramEnded);
      const state = crashes >= crashes_max ? 'failed' : 'retrying';
      return { state, error: describeProgramError(error), crashes };
    }
  }

  #job(): DeployJob {
    const { ID: stack, Settings, Secrets, Builds } = this.source;
    const { Variables, AgeIdentity, AgeRecipient, RegistryLogins } = Secrets!;
    const options = this.#run.Options ?? undefined;
    return {
      kind: 'deploy',
      access: accessOf(this.source),
      stack,
      settings: Settings!,
      options,
      lastDigest: options || findUnpulledRun(this.context.manager.view, this.source) ? '' : lastDigestOf(this.source),
      builds: Builds,
      ...{ Variables, AgeIdentity, AgeRecipient, RegistryLogins },
    };
  }

  async #record({ KnownHosts, Builds, ...found }: ProgramReport): Promise<void> {
    const texts = (['Commit', 'Author', 'Subject', 'Digest'] as const).flatMap((name) =>
      found[name] === undefined ? [] : [[name, errorTextOf(this.source, String(found[name])).slice(0, 200)]],
    );
    const stored = await this.#update((source, run) => ({
      ...withChangedRun(source, run.Number, Object.fromEntries(texts)),
      Commit: headAfter(source, run, String(found.Commit ?? '').slice(0, 64)),
      ...(KnownHosts?.startsWith(source.KnownHosts) && KnownHosts.length < knownHostsLength_max && { KnownHosts }),
      ...(Builds && { Builds: complete('GitSource', { Builds }).Builds }),
    }));
    if (stored === undefined) throw new Error('the run was cancelled');
  }

  /** An admin who deploys a commit with builds has asked for them. No push can add that right later. */
  async #requireBuilds(): Promise<{ isLimited: boolean }> {
    const { context, source } = this;
    const token = tokenOfSource(await context.manager.read(), source);
    const isLimited = token?.Spec?.Role !== 'admin';
    if (token?.Spec?.AllowsBuilds || !isLimited) return { isLimited };
    const isOwn = token?.Spec?.Name === ownTokenName(source.ID);
    if (!isOwn || !this.#run.Options?.MayGrantBuilds)
      throw new Error(
        `the commit has a build, which an admin must allow: ${redeployCommand(source.ID, '--allow-builds')}`,
      );
    await storeGitChanges(context, [
      updateIfUnchanged('AccessToken', { ...token, Spec: { ...token.Spec, AllowsBuilds: true } }),
    ]);
    this.#log.add(
      `Warning: the token ${token.Spec!.Name}, and so whoever can push, may now build images. ${gitBuildGrantWarning}\n`,
    );
    return { isLimited };
  }

  #withResult(view: View, source: GitSource, run: GitRun, result: AttemptResult): GitSource {
    const former = result.cause === 'location' && run.Options?.FormerSettings;
    if (former) return withFormerSettings(source, former, errorTextOf(source, result.error));
    const deployment = findDeploymentOf(view, source, run);
    // Nobody would see a later attempt for a stack that is not watched.
    const State = deployment
      ? 'deployed'
      : result.state === 'retrying' && !source.Settings!.IsWatched
        ? 'failed'
        : result.state;
    // What a person has agreed to while waiting does not hold for the commit that a later attempt finds.
    const Options = run.Options && {
      ...run.Options,
      MayGrantBuilds: false,
      FormerSettings: State === 'retrying' ? run.Options.FormerSettings : null,
      AcceptsDataLoss: run.Options.AcceptedDigest !== '',
    };
    const fields = {
      State,
      Error: deployment ? '' : describeFailure(source, result),
      Crashes: result.crashes ?? run.Crashes,
      Options,
      EndedAt: timestamp(this.context.clock),
      DeploymentID: deployment?.ID ?? '',
    };
    const latest = State === 'deployed' ? (deployment ?? userDeploymentsOf(view, source.ID).at(-1)) : undefined;
    return {
      ...withChangedRun(source, run.Number, fields),
      DeploymentID: latest?.ID ?? source.DeploymentID,
      PollFailure: '',
    };
  }

  #update(change: (source: GitSource, run: GitRun, view: View) => GitSource) {
    return updateSource(this.context, this.source.ID, (source, view) => {
      const run = this.findIn(source);
      return run && change(source, run, view);
    });
  }
}

/** The run is cancelled and has not failed, so the stack goes on as if nobody had asked for it. */
function withFormerSettings(source: GitSource, Settings: GitSettings, error: string): GitSource {
  const cause = `${error}\nThe stack stays at ${formatGitLocation(Settings)}`;
  return withCancelledRuns({ ...source, Settings }, cause);
}

/** A leader may fail between the deployment and the end of its run. The next one must not deploy a commit again that was rolled back meanwhile. */
function findDeploymentOf(view: View, source: GitSource, { FormerDeployment, Commit }: GitRun) {
  const name = tokenOfSource(view, source)?.Spec?.Name;
  return deploymentsOf(view, source.ID).findLast(
    ({ Number: number, Author }) =>
      number > FormerDeployment && Author?.Kind === 'token' && Author.Name === name && Author.Commit === Commit,
  );
}
