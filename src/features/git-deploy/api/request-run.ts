import { isDeepStrictEqual } from 'node:util';
import { requireRole } from '../../../api/access/permissions.js';
import { limitedError } from '../../../api/access/volume-rules.js';
import { type Api, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { propose } from '../../../api/objects/propose.js';
import { parseDotenv } from '../../../compose/dotenv.js';
import { retryOnConflict, updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { matchesStack } from '../../../model/access/roles.js';
import { complete } from '../../../model/encoding/codec.js';
import { shortCommit } from '../../../model/events/describe.js';
import { newID } from '../../../model/ids.js';
import { tryParseJSON } from '../../../model/text.js';
import type { GitRequest, GitResult, GitRunOptions, GitSettings, GitSource } from '../../../model/types.js';
import { fail } from '../../../model/validate/check.js';
import { checkObjectName } from '../../../model/validate/names.js';
import type { View } from '../../../store/view.js';
import { isClearTextURL, parseGitLocation, pathInRepository } from '../location.js';
import { removeLogsOfFormerRuns } from '../run-logs.js';
import { deployedCommitOf, lastAttemptOf, openRunOf, withCancelledRuns, withNewRun } from '../runs.js';
import { redeployCommand } from '../wording.js';
import { generateStackKeys, readGitCredentials, signingTokenIn } from './credentials.js';
import { requireSource } from './describe-source.js';
import { authorizeSourceChange, mayChangeVariables, planRights } from './source-rights.js';

/** A source is written whole with each step of a run. */
const text_KiB_max = 64;
const listLength_max = 32;

/** Connects a stack to a repository or changes its settings, and queues a run in place of any that has not ended. */
export async function requestRun(
  api: Api,
  { caller, params }: RequestContext,
  request: GitRequest,
): Promise<GitResult> {
  const [manager, stack] = [requireManager(api), params.name!];
  checkRequest(stack, request);
  if (caller.stack !== '' && !matchesStack(caller.stack, stack))
    throw limitedError(caller, `${JSON.stringify(stack)} is not one of them`);
  return retryOnConflict(async () => {
    const view = await manager.read();
    const stored = request.Location === undefined ? requireSource(view, stack) : view.get('GitSource', stack);
    const { Location, Credentials, RegistryLogins, ResetsHostKey, IsWatched, Prunes, Variables } = request;
    if (ResetsHostKey || [Location, Credentials, RegistryLogins, IsWatched, Prunes].some((one) => one !== undefined))
      authorizeSourceChange(caller, view, stack, 'changing the repository, credentials or settings');
    if (stored && Variables !== undefined && !mayChangeVariables(caller, view, stored))
      requireRole(caller, 'admin', 'changing the variables of deployments that may build or have the role admin');

    const changed = withRequest(stored ?? (await newSource(api, stack)), request);
    const { TokenID, operations, warnings } = planRights(caller, view, changed, request, api.random);
    const Options = {
      ...optionsOf(view, changed, request, caller.role === 'admin'),
      FormerSettings: formerSettingsOf(stored, changed, request),
    };
    const source = withNewRun(withCancelledRuns({ ...changed, TokenID }, 'a later request has replaced it'), {
      Options,
    });
    await propose(api, manager, [
      ...operations,
      stored ? updateIfUnchanged('GitSource', source) : { Action: 'create', ID: stack, GitSource: source },
      ...removeLogsOfFormerRuns(view, source),
    ]);
    if (Location !== undefined && isClearTextURL(source.Settings!.URL))
      warnings.push(
        'the URL is not encrypted, so anyone on the path to the server can change what is deployed. Use HTTPS or SSH',
      );
    if (Options.KeptCommit && ![Options.KeptCommit, ''].includes(source.Commit))
      warnings.push(
        `the stack stays at commit ${shortCommit(Options.KeptCommit)}. To deploy the latest commit: ${redeployCommand(stack)}`,
      );
    if (source.IsPaused) warnings.push(`watching stays paused. To resume it: shoal git resume ${stack}`);
    return { Run: source.Runs.at(-1)!.Number, Warnings: warnings };
  });
}

function checkRequest(stack: string, request: GitRequest): void {
  checkObjectName('the name of the stack', stack);
  for (const name of ['Credentials', 'Variables', 'RegistryLogins'] as const)
    if (Buffer.byteLength(request[name] ?? '') > text_KiB_max * 1024)
      fail(name, `must not be larger than ${text_KiB_max} KiB`);
  for (const name of ['Files', 'Profiles'] as const)
    if (request[name].length > listLength_max || request[name].some(({ length }) => length > 255))
      fail(name, `must have at most ${listLength_max} items of at most 255 characters`);
  const { Variables = '', RegistryLogins } = request;
  parseDotenv(Variables, 'variables', {}, () => {});
  if (RegistryLogins && !(tryParseJSON(RegistryLogins) instanceof Object))
    fail('RegistryLogins', 'must be a JSON object');
}

async function newSource({ random }: Api, ID: string): Promise<GitSource> {
  return complete('GitSource', {
    ID,
    Settings: { Prunes: true },
    Secrets: await generateStackKeys(ID),
    WebhookID: newID(random),
  });
}

function withRequest(source: GitSource, request: GitRequest): GitSource {
  const { Location, Files, Profiles, ResetsHostKey } = request;
  const signingToken = signingTokenIn(request.Credentials);
  const Credentials = signingToken ? undefined : request.Credentials;
  const [before, secrets] = [source.Settings!, source.Secrets!];
  const { login = '', ...location } = Location === undefined ? {} : parseGitLocation(Location);
  const Settings = {
    ...before,
    ...(Location !== undefined && { ...location, Files, Profiles }),
    IsWatched: request.IsWatched ?? before.IsWatched,
    Prunes: request.Prunes ?? before.Prunes,
  };
  for (const path of Settings.Files) pathInRepository(Settings.Directory, path);
  // Stored credentials never go to another repository.
  const isMoved = Settings.URL !== before.URL;
  const credentials = Credentials ?? (login || (isMoved ? '' : undefined));
  return {
    ...source,
    Settings,
    Secrets: {
      ...secrets,
      ...(credentials !== undefined &&
        readGitCredentials(Settings.URL, credentials, Credentials ? login.split(':')[0]! : '')),
      WebhookSecret: signingToken ?? secrets.WebhookSecret,
      Variables: request.Variables ?? secrets.Variables,
      RegistryLogins: request.RegistryLogins ?? (isMoved ? '' : secrets.RegistryLogins),
    },
    DeniesBuilds: request.AllowsBuilds === undefined ? source.DeniesBuilds : !request.AllowsBuilds,
    KnownHosts: ResetsHostKey ? '' : source.KnownHosts,
  };
}

function optionsOf(
  view: View,
  source: GitSource,
  { Options, Location, Variables }: GitRequest,
  isAdmin: boolean,
): GitRunOptions {
  const [options, last] = [complete('GitRunOptions', Options ?? {}), lastAttemptOf(source)];
  // The owner has read what this commit would lose, and a later one may lose more.
  const isReviewed = options.AcceptsDataLoss && Location === undefined && last?.State === 'blocked';
  const keepsCommit = Variables !== undefined && Location === undefined;
  const reviewedCommit = isReviewed ? last.Options?.KeptCommit : undefined;
  return {
    ...options,
    KeptCommit: keepsCommit ? deployedCommitOf(view, source) : reviewedCommit,
    AcceptedDigest: isReviewed ? last.Digest : '',
    MayGrantBuilds: isAdmin && (Location !== undefined || source.DeploymentID === '') && !source.DeniesBuilds,
  };
}

/** To go back to after a typo. Not if the request has changed what must never apply to the former location: the repository, variables or rights. */
function formerSettingsOf(stored: GitSource | undefined, changed: GitSource, request: GitRequest): GitSettings | null {
  if (!stored?.DeploymentID || request.Role === 'admin' || request.AllowsBuilds) return null;
  if (changed.Settings!.URL !== stored.Settings!.URL || changed.Secrets!.Variables !== stored.Secrets!.Variables)
    return null;
  const former = openRunOf(stored)?.Options?.FormerSettings ?? stored.Settings!;
  const locationOf = ({ Ref, Directory, Files }: GitSettings) => [Ref, Directory, Files];
  return isDeepStrictEqual(locationOf(former), locationOf(changed.Settings!)) ? null : former;
}
