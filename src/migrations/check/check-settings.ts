// The first manager with this version gives the whole cluster the defaults of 0.5. The running 0.5.0 knows what that would change.
import { oneLine } from '../../cli/base/output/table.js';
import type { RouteRow } from '../../features/https/api/answers.js';
import { abbreviatedList } from '../../model/node/node-names.js';
import { isEveryAddress, portLabelNames, publishedAddresses } from '../../model/service/shoal-labels.js';
import type { ServiceSpec } from '../../model/types.js';
import { removedSettings } from '../former-settings.js';
import {
  type CheckContext,
  type CheckedCluster,
  inspectNodes,
  listUserRules,
  type NodeFacts,
} from './inspect-nodes.js';
import { examineTunnels } from './tunnel-sources.js';

/** A part of 0.5.0's response to POST /shoal/settings/plan. */
export interface FormerPlan {
  Changes: { Name: string }[];
  /** What 0.5.0 would not change without `--confirm`. `Service` is '' for the whole cluster. */
  Kept: { Name: string; Service: string; Reason: string }[];
  Overridden: { Name: string; Value: string; Flag: string; Latest: string; Effect: string }[];
}

export const rewriteRules = "must match the published port, not a container's port or address";
const addRules =
  'For each such rule, insert one (iptables -I) for the published port ON EVERY NODE, and save it: only the node that a client connects to will check its rules. Then:';
export const removeRules = 'Afterwards, delete the old rules.';
export const checkProxy =
  'ACME servers, receivers, S3 and git repositories, registries and external CAs must be reachable through that proxy, or listed in NO_PROXY';
const guardSteps = ['passwords', 'forward-auth', 'allowed'];
const listProxies =
  "grep -iz '^https\\?_proxy=' /proc/$(systemctl show --value -p MainPID shoal)/environ | xargs -0 -n 1";
const confirmFirewall = '$ shoal swarm update --firewall-match published-port --confirm firewall-match';
const confirmProxy = '$ shoal swarm update --outbound-proxy environment --confirm outbound-proxy';
/** For settings without a flag. */
const confirm = (name: string) => `$ shoal swarm update --defaults latest --confirm ${name} --yes`;

/** A sentence, with lines below it. */
export const obstacle = (...lines: string[]): string => lines.map(oneLine).join('\n  ');
const namesOf = (nodes: CheckedCluster['Nodes']) => abbreviatedList(nodes.map(({ Name }) => Name));

/** Resolves to the obstacles, and the names of the settings that would change. */
export async function checkSettings(context: CheckContext, cluster: CheckedCluster) {
  const plan = await context.client.post<FormerPlan>('/shoal/settings/plan', { body: { Defaults: 'latest' } });
  const isKept = (name: string) => plan.Kept.some(({ Name }) => Name === name);
  const changes = (name: string) => isKept(name) || plan.Changes.some(({ Name }) => Name === name);
  const obstacles = chosenValues(plan);
  // The plan does not count git repositories as a use for the proxy.
  const mayUseProxy =
    isKept('outbound-proxy') ||
    (changes('outbound-proxy') && (await context.client.get<unknown[]>('/shoal/git')).length > 0);
  if (changes('firewall-match') || mayUseProxy) {
    const facts = await inspectNodes(context, cluster);
    if (changes('firewall-match')) obstacles.push(...firewallRules(cluster, facts));
    if (mayUseProxy) obstacles.push(...proxies(cluster, facts));
  }
  if (changes('tunnel-sources') && cluster.Nodes.length > 1) obstacles.push(...(await tunnelSources(context, cluster)));
  obstacles.push(...(await unguardedPorts(context)));
  // Last, because their advice also applies all other defaults that 0.5.0 sees no obstacle to.
  obstacles.push(...(await dependentServices(context, plan)));
  const changed = [
    ...plan.Changes.map(({ Name }) => Name),
    ...['task-ports', 'firewall-match', 'tunnel-sources', 'outbound-proxy'].filter(isKept),
    // --volume-on-loss has also turned these off.
    ...plan.Overridden.flatMap(({ Name, Flag }) => (Name === Flag ? [] : Name)),
  ];
  return { obstacles, changes: [...new Set(changed)] };
}

function chosenValues({ Overridden }: FormerPlan): string[] {
  const preparations: Record<string, string[]> = {
    'firewall-match': [`Your rules in DOCKER-USER ${rewriteRules}.`, addRules, confirmFirewall, removeRules],
    'outbound-proxy': [`If a daemon has a proxy, ${checkProxy}. Then:`, confirmProxy],
  };
  return Overridden.filter(({ Name }) => removedSettings.some((one) => one === Name)).map(
    ({ Name, Value, Latest, Effect }) =>
      obstacle(
        `You have chosen --${Name} ${Value}, and the new version has only "${Latest}": ${Effect}.`,
        // Without --confirm, a service that depends on the old value keeps it, and the migration takes care of it.
        ...(preparations[Name] ?? ['To accept that:', `$ shoal swarm update --${Name} ${Latest}`]),
      ),
  );
}

async function isSwitchedOn(client: CheckContext['client'], label: string): Promise<boolean> {
  const { Spec } = await client.get<{ Spec: { Labels?: Record<string, string> } }>('/swarm');
  return Spec.Labels?.[label] === 'on';
}

async function dependentServices({ client }: CheckContext, { Kept }: FormerPlan): Promise<string[]> {
  const obstacles: string[] = [];
  const lists = Kept.find(({ Name }) => Name === 'http-allow-lists');
  if (lists) {
    const cause = 'An IP allow list contains containers or nodes only by a wider subnet, and would lock them out.';
    obstacles.push(obstacle(cause, `${lists.Reason} Then:`, confirm(lists.Name)));
  }
  // The migration can keep it off only for all services, which must not override the owner's choice.
  const external = Kept.filter(({ Name, Service }) => Name === 'http-internal-dns' && Service !== '');
  if (external.length > 0 && (await isSwitchedOn(client, 'shoal.http.internal-dns'))) {
    const cause = 'The setting http-internal-dns is on, and services can no longer be exempt from it.';
    const reasons = external.map(({ Service, Reason }) => `${Service}: ${Reason}`);
    obstacles.push(obstacle(cause, ...reasons, 'Then:', '$ shoal swarm update --confirm http-internal-dns'));
  }
  const kept = Kept.filter(({ Name }) => Name === 'bind-mount-placement');
  // 0.5.0 also keeps values for services that were removed.
  const services = kept.length > 0 ? await client.get<{ Spec: { Name: string } }[]>('/services') : [];
  const reasons = kept.flatMap(({ Service, Reason }) =>
    services.some(({ Spec }) => Spec.Name === Service) ? `${Service}: ${Reason}` : [],
  );
  if (reasons.length > 0) {
    const cause = 'Tasks would run only on the node that has the data of their bind mounts.';
    obstacles.push(obstacle(cause, ...reasons, 'Fix that, or accept it with:', confirm('bind-mount-placement')));
  }
  return obstacles;
}

/** Closing such a port replaces the service's tasks, and may lock out clients that only the owner knows. */
async function unguardedPorts({ client }: CheckContext): Promise<string[]> {
  const routes = await client.get<RouteRow[]>('/shoal/http-routes');
  const guarded = routes.filter(({ Steps, Servers }) => !Servers && Steps.some((kind) => guardSteps.includes(kind)));
  const services = guarded.length > 0 ? await client.get<{ Spec: ServiceSpec }[]>('/services') : [];
  return services.flatMap(({ Spec: { Name, Labels = {}, EndpointSpec } }) => {
    const open = (EndpointSpec?.Ports ?? []).filter(
      (port) =>
        port.Protocol === 'tcp' &&
        isEveryAddress(publishedAddresses(Labels, port)) &&
        guarded.some(({ ServiceName, Port }) => ServiceName === Name && Port === port.TargetPort),
    );
    if (open.length === 0) return [];
    return obstacle(
      `${Name} publishes a port to everyone, which bypasses the authentication or IP allow list of its route.`,
      'Stop publishing it, or limit it to a private address or the nodes themselves:',
      `$ shoal service update ${open.map((port) => `--label-add ${portLabelNames(port)[0]}=127.0.0.1`).join(' ')} ${Name}`,
    );
  });
}

const rulesShown_max = 5;

function firewallRules({ Nodes }: CheckedCluster, facts: ReadonlyMap<string, NodeFacts>): string[] {
  const unknown = Nodes.filter(({ ID }) => facts.get(ID)?.userRules === undefined);
  const rules = Nodes.flatMap(({ ID, Name }) => {
    const all = facts.get(ID)?.userRules ?? [];
    return all.length > 0 ? `${Name}: ${abbreviatedList(all, rulesShown_max)}` : [];
  });
  if (rules.length + unknown.length === 0) return [];
  return [
    obstacle(
      `Your own firewall rules in DOCKER-USER ${rewriteRules}, or they would no longer protect it.`,
      ...rules,
      ...(unknown.length > 0
        ? [`The rules of ${namesOf(unknown)} could not be read. Look there:`, `$ ${listUserRules}`]
        : []),
      addRules,
      confirmFirewall,
      removeRules,
    ),
  ];
}

function proxies({ Nodes }: CheckedCluster, facts: ReadonlyMap<string, NodeFacts>): string[] {
  const [found, unknown] = [true, undefined].map((value) =>
    Nodes.filter(({ ID }) => facts.get(ID)?.hasProxy === value),
  );
  if (found!.length + unknown!.length === 0) return [];
  return [
    obstacle(
      `Daemons would begin to use their HTTP_PROXY and HTTPS_PROXY, so ${checkProxy}.`,
      ...(found!.length > 0 ? [`A proxy is set on ${namesOf(found!)}.`] : []),
      ...(unknown!.length > 0
        ? [`The environment of ${namesOf(unknown!)} could not be read. Look there:`, `$ ${listProxies}`]
        : []),
      'When you have checked that:',
      confirmProxy,
    ),
  ];
}

async function tunnelSources(context: CheckContext, cluster: CheckedCluster): Promise<string[]> {
  const { cutOff, unknown } = await examineTunnels(context, cluster);
  if (unknown.length === 0) return cutOff;
  const unseen = obstacle(
    `The VXLAN tunnel would accept only the addresses of nodes, and the packets of ${namesOf(unknown)} could not be observed.`,
    'Bring each node back, and check there that this command does not report tunnel-source-unknown:',
    '$ shoal doctor',
    'If no NAT changes their source addresses, you can confirm that instead:',
    confirm('tunnel-sources'),
  );
  return [...cutOff, unseen];
}
