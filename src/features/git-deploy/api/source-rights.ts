import type { Caller } from '../../../api/access/caller.js';
import { requireRole } from '../../../api/access/permissions.js';
import { createSecret } from '../../../api/access/token-secrets.js';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { gitBuildGrantWarning } from '../../../model/access/build-grant.js';
import { hasRole } from '../../../model/access/roles.js';
import { newID } from '../../../model/ids.js';
import type { Random } from '../../../model/random.js';
import type { GitRequest, GitSource, OperationInit } from '../../../model/types.js';
import { checkOneOf } from '../../../model/validate/check.js';
import { type View, wholeView } from '../../../store/view.js';
import { ownTokenName, tokenOfSource } from '../runs.js';

// Runs have the rights of an ordinary access token, so every rule for tokens holds for them. An admin's source gets a token of its own, whose
// secret nobody has. Another caller's source uses that caller's token, and ends with it.

const ownTokenOf = (view: View, stack: string) => wholeView(view).byName('AccessToken', ownTokenName(stack));

/** Throws unless the caller may decide where the source's commits come from, or read them with other credentials. */
export function authorizeSourceChange(caller: Caller, view: View, stack: string, action: string): void {
  if (ownTokenOf(view, stack)) requireRole(caller, 'admin', `${action} of a stack that an admin has connected to git`);
}

/** Variables can become any part of a Compose file. */
export function mayChangeVariables({ role = 'view', allowsBuilds }: Caller, view: View, source: GitSource): boolean {
  const { Role, AllowsBuilds } = tokenOfSource(view, source)?.Spec ?? {};
  return hasRole(role, Role === 'admin' || (AllowsBuilds && !allowsBuilds) ? 'admin' : 'operate');
}

interface SourceRights {
  TokenID: string;
  operations: OperationInit[];
  warnings: string[];
}

export function planRights(
  caller: Caller,
  view: View,
  source: GitSource,
  request: GitRequest,
  random: Random,
): SourceRights {
  const { Role, AllowsBuilds, Location } = request;
  const { ID: stack, TokenID } = source;
  const isGranted = Role !== undefined || AllowsBuilds !== undefined;
  if (isGranted) requireRole(caller, 'admin', 'changing the rights of deployments from git');
  if (Role !== undefined) checkOneOf('Role', Role, ['operate', 'admin']);
  if (Location === undefined && !isGranted) return { TokenID, operations: [], warnings: [] };
  if (caller.role !== 'admin') return { TokenID: caller.tokenID, operations: [], warnings: [] };

  const known = ownTokenOf(view, stack);
  // What was granted to those who push to one repository does not pass to another.
  const kept = view.get('GitSource', stack)?.Settings?.URL === source.Settings!.URL ? known?.Spec : undefined;
  const isAdmin = (Role ?? kept?.Role) === 'admin';
  const Spec = {
    Name: ownTokenName(stack),
    Description: `Deploys stack ${stack} from git`,
    Role: isAdmin ? 'admin' : 'operate',
    Stack: isAdmin ? '' : stack,
    AllowsBuilds: !isAdmin && (AllowsBuilds ?? kept?.AllowsBuilds),
  };
  const ID = known?.ID ?? newID(random);
  return {
    TokenID: ID,
    operations: [
      known
        ? updateIfUnchanged('AccessToken', { ...known, Spec })
        : { Action: 'create', ID, AccessToken: { ID, Spec, SecretHash: createSecret(ID, random).hash } },
    ],
    warnings: [
      ...(Role === 'admin' ? ['whoever can push to the repository now has root access to every node'] : []),
      ...(Role === 'admin' && source.Secrets!.Variables !== ''
        ? [
            'the stored variables now apply with the role admin, although operators could change them. Check them in the dashboard, or replace them with --env-file',
          ]
        : []),
      ...(AllowsBuilds && !isAdmin ? [gitBuildGrantWarning] : []),
    ],
  };
}

export function removeOwnToken(view: View, stack: string): OperationInit[] {
  const token = ownTokenOf(view, stack);
  return token ? [{ Action: 'remove', Kind: 'AccessToken', ID: token.ID }] : [];
}
