import { stackLabel } from '../../../model/service/stack-label.js';
import type { ServiceSpec, TraefikRecord } from '../../../model/types.js';
import { Template, TemplateError } from '../../../template/index.js';
import { declaredRoutes } from '../routes/declared-routes.js';
import { type Definitions, definitionsOf, labelsOf } from './definitions.js';
import { sprigFunctions } from './sprig.js';

const builtInRule = 'Host(`{{ normalize .Name }}`)';
type Labels = ServiceSpec['Labels'];
const cache = new WeakMap<Labels, { spec: ServiceSpec; template: string; result: ServiceSpec }>();

export const customDefaultRule = ({ Settings }: TraefikRecord): string | undefined =>
  Settings['providers.swarm.defaultrule'] ?? Settings['providers.docker.defaultrule'];

/**
 * The spec with a label for each rule that Traefik's `defaultRule` gives it. A record without Traefik's files lacks that setting, and a guess
 * must make nothing public, so it gives none.
 */
export function withDefaultRules(spec: ServiceSpec, record: TraefikRecord | null | undefined): ServiceSpec {
  const definitions = definitionsOf(spec);
  if (!definitions || !record?.HasReadFiles || record.HasUnreadSettings || spec.Name === record.ServiceName)
    return spec;
  const template = customDefaultRule(record) ?? builtInRule;
  const known = cache.get(spec.Labels);
  if (known?.spec === spec && known.template === template) return known.result;
  const routers = routersWithoutRule(spec, definitions, template !== builtInRule);
  if (routers.length === 0) return spec;
  const rule = render(template, spec);
  const added = Object.fromEntries(routers.map((name) => [`traefik.http.routers.${name}.rule`, rule]));
  const result = { ...spec, Labels: { ...spec.Labels, ...added } };
  cache.set(spec.Labels, { spec, template, result });
  return result;
}

function routersWithoutRule(
  spec: ServiceSpec,
  { routers, balancers, labels }: Definitions,
  isCustom: boolean,
): string[] {
  if (routers.size > 0) return [...routers].flatMap(([name, router]) => (router.get('rule') ? [] : name));
  // A leftover traefik.enable must not bypass the guards of Shoal's own labels.
  if (declaredRoutes(spec.Labels).length > 0) return [];
  const isOnlyEnabled = [...labels.keys()].every((name) => /^(?:enable$|constraint|docker\.|swarm\.)/.test(name));
  // Under Swarm, Traefik serves nothing without a port label, so a stray label must not publish a service.
  return balancers.size === 1 || (isCustom && isOnlyEnabled && labels.has('enable')) ? [normalize(spec.Name)] : [];
}

const normalize = (name: unknown) => (String(name).match(/[\p{L}\p{N}]+/gu) ?? []).join('-');

/** What Traefik calls a service under Swarm and under Compose. `short`: its name in the Compose file. */
export function traefikNamesOf({ Name, Labels }: ServiceSpec) {
  const stack = Labels[stackLabel] ?? '';
  const short = Name.startsWith(`${stack}_`) ? Name.slice(stack.length + 1) : Name;
  return { short, swarm: normalize(Name), compose: normalize(short === Name ? Name : `${short}_${stack}`) };
}

/** '' if the template fails. */
function render(template: string, spec: ServiceSpec): string {
  const { short, swarm, compose } = traefikNamesOf(spec);
  const isForSwarm = Object.keys(spec.Labels).some((name) => /^traefik\./i.test(name));
  const ofCompose = {
    'com.docker.compose.service': short,
    'com.docker.compose.project': spec.Labels[stackLabel] ?? '',
  };
  try {
    return new Template(template, { ...sprigFunctions, normalize }).run({
      Name: isForSwarm ? swarm : compose,
      ContainerName: isForSwarm ? spec.Name : short,
      Labels: new Map(Object.entries({ ...(!isForSwarm && ofCompose), ...labelsOf(spec) })),
    });
  } catch (thrown) {
    if (thrown instanceof TemplateError) return '';
    throw thrown;
  }
}
