import type { CommandContext } from '../../../../cli/base/context.js';
import { CliError } from '../../../../cli/base/errors.js';
import { getStackRoutes } from '../../../https/cli/sites.js';

/** Undefined if the daemon does not tell, which must neither stop a deployment nor hide its error. */
export async function getServedHosts(context: CommandContext, stack: string): Promise<string[] | undefined> {
  try {
    const routes = await getStackRoutes(context, stack);
    return [...new Set(routes.flatMap(({ State, Hosts }) => (State === 'refused' ? [] : Hosts)))];
  } catch (thrown) {
    if (thrown instanceof CliError) return undefined;
    throw thrown;
  }
}

/** A typo in a label takes a site offline, although its deployment succeeds. */
export async function warnOfDroppedHosts(context: CommandContext, stack: string, before: string[] = []): Promise<void> {
  if (before.length === 0) return;
  const served = (await getServedHosts(context, stack)) ?? before;
  const dropped = before.filter((host) => !served.includes(host));
  if (dropped.length === 0) return;
  context.err.write(
    `Warning: stack ${stack} no longer serves ${dropped.join(', ')}.\n` +
      'If that is a mistake, fix shoal.http.host (or the Traefik rule) in deploy.labels, and deploy again.\n',
  );
}
