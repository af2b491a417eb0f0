import type { CommandContext } from '../../../../cli/base/context.js';
import { CliError } from '../../../../cli/base/errors.js';
import { askYesOrNo, isTerminal } from '../../../../cli/base/prompt.js';
import type { Node, ServiceSpec } from '../../../../model/api-types.js';
import { wildcardOver } from '../../../../model/certificates/pem.js';
import { editDistance } from '../../../../model/suggestions.js';
import type { RouteRow } from '../../../https/api/answers.js';
import { canLookUp, lookUpHost } from '../../../https/cli/sites.js';
import { declaredRoutes } from '../../../https/routes/declared-routes.js';
import { routeLabels } from '../../../https/routes/route-labels.js';
import { definitionsIn } from '../../../https/traefik/definitions.js';
import { namedHostsOf } from '../../../https/traefik/hosts.js';
import { getStackServices } from '../apply/stack-objects.js';
import { findClusterAddresses, serverNameOf } from './print-addresses.js';

const typos_max = 3;
const typoAdvice =
  'If that is a mistake, fix shoal.http.host (or the Traefik rule) in deploy.labels, and deploy again.';

/** Undefined if the daemon does not tell, which must neither stop a deployment nor hide its error. */
export async function servedHostsOf(response: Promise<RouteRow[]>): Promise<string[] | undefined> {
  try {
    const routes = await response;
    return [...new Set(routes.flatMap(({ State, Hosts }) => (State === 'refused' ? [] : Hosts)))];
  } catch (thrown) {
    if (thrown instanceof CliError) return undefined;
    throw thrown;
  }
}

interface HostChange {
  served: readonly string[];
  specs: readonly ServiceSpec[];
  /** With pruning, the names of the services that stay. */
  kept: readonly string[] | undefined;
  isDryRun: boolean;
}

interface LikelyTypo {
  /** Continues the sentence that names the dropped hostnames. */
  cause: string;
  /** For an owner who means the change. */
  advice: string;
}

/** Asks before a served hostname is dropped. Without a terminal, it refuses only what looks like a typo. Throws `CliError`; a dry run only warns. */
export async function confirmDroppedHosts(
  context: CommandContext,
  stack: string,
  change: HostChange,
  lookUp = lookUpHost,
): Promise<void> {
  const { input, err } = context;
  if (change.served.length === 0) return;
  const { dropped, added } = await compareHosts(context, stack, change);
  if (dropped.length === 0) return;
  const unreachable = await findUnreachableHosts(context, dropped, added, lookUp);
  const typo = explainUnreachable(unreachable) ?? findMislabeledHost(change.specs, dropped);

  const finding = `stack ${stack} would stop serving ${dropped.join(', ')}${typo ? `, ${typo.cause}` : ''}`;
  if (change.isDryRun) return void err.write(`Warning: ${finding}.\n`);
  const asks = isTerminal(input);
  if (asks ? await askYesOrNo(input, err, `Warning: ${finding}.\nDeploy anyway?`) : typo === undefined) return;
  const lines = [`${asks ? '' : `${finding}. `}Nothing was changed.`, typoAdvice, ...(typo ? [typo.advice] : [])];
  throw new CliError(lines.join('\n'));
}

function explainUnreachable(hosts: readonly string[]): LikelyTypo | undefined {
  if (hosts.length === 0) return undefined;
  return {
    cause: `and this machine finds no DNS record that points ${hosts.join(', ')} to the cluster`,
    advice: 'To rename the site, add the DNS record first. Or deploy with both hostnames, and then remove the old one.',
  };
}

async function findUnreachableHosts(
  { client }: CommandContext,
  dropped: string[],
  added: string[],
  lookUp: typeof lookUpHost,
): Promise<string[]> {
  if (added.length === 0) return [];
  const resolve = (hosts: string[]) => Promise.all(hosts.map((host) => (canLookUp(host) ? lookUp(host) : undefined)));
  const [before, after] = await Promise.all([resolve(dropped), resolve(added)]);
  // A machine that cannot resolve the old hostname, as behind a proxy, cannot judge the new one.
  const lost = dropped.filter((host, at) => !canLookUp(host) || before[at]?.length);
  if (lost.length === 0) return [];
  const addresses = await findClusterAddresses(serverNameOf(client.host), await client.get<Node[]>('/nodes'), lookUp);
  // The former hostnames may lead here through a CDN or a load balancer.
  const known = new Set([...addresses, ...before.flat()]);
  return added.filter((_, at) => !after[at]?.some((address) => known.has(address)));
}

/** Finds a label that still has one of the hostnames, but is misspelled or on the container. */
function findMislabeledHost(specs: readonly ServiceSpec[], hosts: readonly string[]): LikelyTypo | undefined {
  const advice = 'To stop serving the site, remove the label.';
  const findIn = (labels: Record<string, string> = {}) =>
    Object.entries(labels).find(
      ([name, value]) =>
        !name.startsWith('x-') && // disabled on purpose
        value.split(',').some((one) => hosts.includes(one.trim().toLowerCase())) &&
        editDistance(name.toLowerCase(), routeLabels.host.name) <= typos_max,
    )?.[0];
  for (const { Name, Labels, TaskTemplate } of specs) {
    if (Labels?.[routeLabels.host.name]) continue;
    const [misspelled, misplaced] = [findIn(Labels), findIn(TaskTemplate?.ContainerSpec?.Labels)];
    if (misspelled) return { cause: `because the label ${misspelled} of ${Name} is unknown`, advice };
    if (misplaced) return { cause: `because the label ${misplaced} of ${Name} is not in deploy.labels`, advice };
  }
  return undefined;
}

/** Goes by the labels, so a route from another source, such as a file of Traefik, never counts as dropped. */
async function compareHosts(context: CommandContext, stack: string, { served, specs, kept }: HostChange) {
  const deployed = (await getStackServices(context, stack)).flatMap(({ Spec }) => Spec ?? []);
  const untouched = deployed.filter(
    ({ Name = '' }) => !specs.some((spec) => spec.Name === Name) && (kept?.includes(Name) ?? true),
  );
  const [before, after] = [declaredHostsOf(deployed), declaredHostsOf([...specs, ...untouched])];
  const stays = (host: string) => after.some((one) => one === host || one === wildcardOver(host));
  return {
    dropped: before.filter((host) => served.includes(host) && !stays(host)),
    added: after.filter((host) => !before.includes(host) && canLookUp(host)),
  };
}

function declaredHostsOf(specs: readonly ServiceSpec[]): string[] {
  const hosts = specs.flatMap(({ Labels = {}, TaskTemplate }) => {
    const routers = definitionsIn(Labels, TaskTemplate?.ContainerSpec?.Labels)?.routers.values() ?? [];
    return [
      ...declaredRoutes(Labels).flatMap((route) => route.hosts),
      ...[...routers].flatMap((router) => namedHostsOf(router.get('rule') ?? '')),
    ];
  });
  return [...new Set(hosts)];
}

/** For what looks like a deliberate removal. */
export function warnOfDroppedHosts(context: CommandContext, stack: string, before: string[], served = before): void {
  const dropped = before.filter((host) => !served.includes(host));
  if (dropped.length === 0) return;
  context.err.write(`Warning: stack ${stack} no longer serves ${dropped.join(', ')}.\n${typoAdvice}\n`);
}
