import type { Caller } from '../../../api/access/caller.js';
import { complete } from '../../../model/encoding/codec.js';
import { ShoalError } from '../../../model/errors.js';
import type { GitSource, GitStatus } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { routeRows } from '../../https/api/route-rows.js';
import { webhookPath } from '../../https/proxy/webhook-path.js';
import { usesSSH } from '../location.js';
import { driftedServicesOf, runStatusOf, sourceStateOf, tokenOfSource } from '../runs.js';
import { hostKeyFingerprints } from './credentials.js';
import { mayChangeVariables } from './source-rights.js';

export function requireSource(view: View, stack: string): GitSource {
  const source = view.get('GitSource', stack);
  if (source !== undefined) return source;
  throw new ShoalError('not-found', `stack ${stack} is not deployed from git. "shoal git ls" lists those that are`);
}

/** Without secrets. */
export function summarizeSource(view: View, source: GitSource, now_ms: number): GitStatus {
  const { ID, Settings, Secrets, Runs, PollFailure, KnownHosts } = source;
  const { Name, Role, AllowsBuilds } = tokenOfSource(view, source)?.Spec ?? {};
  return complete('GitStatus', {
    Stack: ID,
    Settings,
    State: sourceStateOf(view, source, now_ms),
    Error: PollFailure,
    Token: Name,
    Role,
    AllowsBuilds: AllowsBuilds || Role === 'admin',
    DeployKey: usesSSH(Settings!.URL) && Secrets!.SSHKey === '' ? Secrets!.DeployPublicKey : '',
    HostKeys: hostKeyFingerprints(KnownHosts),
    AgeRecipient: Secrets!.AgeRecipient,
    DriftedServices: driftedServicesOf(view, source),
    Runs: Runs.map((run) => runStatusOf(view, run)),
  });
}

export function describeGitSource(caller: Caller, view: View, source: GitSource, now_ms: number): GitStatus {
  const { WebhookSecret, Variables } = source.Secrets!;
  const host = source.Settings!.IsWatched ? webhookHostOf(view, source.ID, now_ms) : undefined;
  return {
    ...summarizeSource(view, source, now_ms),
    WebhookURL: host ? `https://${host}${webhookPath}${source.WebhookID}` : '',
    ...(mayChangeVariables(caller, view, source) && { WebhookSecret, Variables }),
  };
}

/** Any hostname that the proxy has a certificate for will do; the stack's own come first. */
function webhookHostOf(view: View, stack: string, now_ms: number): string | undefined {
  return routeRows(view, now_ms)
    .filter(({ Schemes, State }) => Schemes.includes('https') && State !== 'refused')
    .sort((a, b) => Number(b.Stack === stack) - Number(a.Stack === stack))
    .flatMap(({ Hosts }) => Hosts)
    .find((host) => !host.includes('*'));
}
