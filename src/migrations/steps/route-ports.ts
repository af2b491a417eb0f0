import { isDeepStrictEqual } from 'node:util';
import { mayLeaveDefaultPort } from '../../features/https/admission/moving-ports.js';
import { labelledHttpPorts } from '../../features/https/publishing/labelled-ports.js';
import { declaredRoutes, namedRoutesPrefix } from '../../features/https/routes/declared-routes.js';
import { readsTraefikLabels } from '../../features/https/routes/http-routes.js';
import { targetPortOfRoute } from '../../features/https/routes/own-routes.js';
import { routeLabels } from '../../features/https/routes/route-labels.js';
import { traefikNamesOf, withDefaultRules } from '../../features/https/traefik/default-rule.js';
import { type Definitions, definitionsOf, labelsOf } from '../../features/https/traefik/definitions.js';
import { whyPassedOver } from '../../features/https/traefik/exposure.js';
import { publishedTargetsOf, traefikPortsOf } from '../../features/https/traefik/ports.js';
import { traefikRecordOf } from '../../features/https/traefik/record.js';
import { complete } from '../../model/encoding/codec.js';
import type { Service, ServiceSpec } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { formerValueOf } from '../former-settings.js';
import type { Migration } from '../migration.js';

type Labels = Record<string, string>;

/**
 * With `http-default-port` fixed, a route without a port label led to port 80, or with Traefik's labels to the lowest published port. Now EXPOSE decides,
 * so a label names that port, also in every spec that a rollback can restore. Labels of a service restart no task.
 */
export function keepRoutePorts(migration: Migration): void {
  const { view, stored } = migration;
  const keep = (spec: ServiceSpec): ServiceSpec =>
    formerValueOf('http-default-port', stored.cluster()!, spec.Name) === 'fixed' ? withPortLabels(view, spec) : spec;
  const changes: string[] = [];
  for (const service of [...view.list('Service')]) {
    const { Spec, PreviousSpec, Release } = service;
    const after: Service = {
      ...service,
      Spec: keep(Spec!),
      PreviousSpec: PreviousSpec && keep(PreviousSpec),
      ...(Release?.FormerSpec && { Release: { ...Release, FormerSpec: keep(Release.FormerSpec) } }),
    };
    if (!isDeepStrictEqual(after, { ...service })) migration.updateService(after);
    const added = Object.entries(after.Spec!.Labels).filter(([name, value]) => Spec!.Labels[name] !== value);
    if (added.length > 0) changes.push(`${Spec!.Name} (${added.map((label) => label.join('=')).join(', ')})`);
  }
  for (const entry of [...view.list('Deployment')]) {
    const before = entry.Content?.Services ?? [];
    const Services = before.map((one) => ({ ...one, Spec: keep(one.Spec!) }));
    if (Services.some(({ Spec }, at) => Spec !== before[at]!.Spec))
      migration.apply([{ Action: 'update', Deployment: { ...entry, Content: { ...entry.Content, Services } } }]);
  }
  if (changes.length > 0)
    migration.notes.push(
      `An HTTP route without a port label now follows EXPOSE in the image, so these services got labels that keep their ports: ${changes.join(', ')}. Add them to your Compose files: a deployment without them is refused if it could move a route.`,
    );
}

/** The same object if its ports are known to stay, or known not to work. */
function withPortLabels(view: View, spec: ServiceSpec): ServiceSpec {
  const present = view.byName('Service', spec.Name);
  const imageOf = (one: ServiceSpec | null) => one?.TaskTemplate?.ContainerSpec?.Image;
  const tasks = present && imageOf(present.Spec) === imageOf(spec) ? [...view.tasksOfService(present.ID)] : [];
  const labels: Labels = {};
  for (const entry of labelledHttpPorts({ ...complete('Service', {}), Spec: spec }, view.cluster()).values()) {
    if (mayLeaveDefaultPort(entry, tasks))
      Object.assign(labels, ownPortLabels(spec, entry.Port), traefikPortLabels(view, spec, entry.Port));
  }
  return Object.keys(labels).length === 0 ? spec : { ...spec, Labels: { ...spec.Labels, ...labels } };
}

/** Named routes inherit the port of the main route, unless their own label is empty. */
function ownPortLabels({ Labels }: ServiceSpec, port: number): Labels {
  const labels: Labels = {};
  for (const route of declaredRoutes(Labels)) {
    if (routeLabels.port.name in route.labels || targetPortOfRoute(route) !== port) continue;
    const ofRoute = `${namedRoutesPrefix}${route.name}.port`;
    labels[ofRoute in Labels ? ofRoute : routeLabels.port.name] = String(port);
  }
  return labels;
}

function traefikPortLabels(view: View, given: ServiceSpec, port: number): Labels {
  if (!readsTraefikLabels(view.cluster()) || port !== Math.min(...publishedTargetsOf(given))) return {};
  const record = traefikRecordOf(view);
  const spec = withDefaultRules(given, record);
  if (!traefikPortsOf(spec).includes(port)) return {};
  const definitions = definitionsOf(spec)!;
  if (whyPassedOver(record, labelsOf(given), definitions.labels) !== undefined) return {};

  const { balancers, routers } = definitions;
  const portless = [...balancers].flatMap(([name, options]) =>
    options.has('loadbalancer.server.port') || options.has('loadbalancer.server.url') ? [] : spellingOf(spec, name),
  );
  const names = balancers.size > 0 ? portless : namesForDefaultBalancer(view, spec, definitions);
  // The first of Traefik's labels on the service itself changes the name that the default rule gets.
  const labels: Labels = Object.keys(given.Labels).some((name) => /^traefik\./i.test(name)) ? {} : { ...spec.Labels };
  for (const name of names) labels[`traefik.http.services.${name}.loadbalancer.server.port`] = String(port);
  if (balancers.size === 0 && names.length > 1)
    for (const [name, router] of routers)
      if (!router.get('service')) labels[`traefik.http.routers.${spellingOf(spec, name)}.service`] = names[0]!;
  return labels;
}

/** Traefik may still be serving, and takes a name in another case for another router or service. */
function spellingOf(spec: ServiceSpec, name: string): string {
  const written = Object.keys(labelsOf(spec)).map((label) => /^traefik\.http\.\w+\.([^.]+)/i.exec(label)?.[1]);
  return written.find((one) => one?.toLowerCase() === name) ?? name;
}

/** Labels that define no Traefik service get one under two names. A label ends that, so it must define those that something refers to. */
function namesForDefaultBalancer(view: View, spec: ServiceSpec, own: Definitions): string[] {
  const others = [...view.list('Service')].flatMap(
    ({ Spec }) => (Spec!.Name !== spec.Name && definitionsOf(Spec!)) || [],
  );
  const isIn = (values: Iterable<string>, name: string): boolean =>
    [...values].some((value) => value.toLowerCase().replace(/@(?:docker|swarm)$/, '') === name.toLowerCase());
  const isTaken = (name: string): boolean => others.some(({ balancers }) => balancers.has(name.toLowerCase()));
  const elsewhere = [
    ...others.flatMap(({ labels }) => [...labels.values()]),
    ...Object.values(traefikRecordOf(view).Dynamic),
  ];
  const { swarm, compose } = traefikNamesOf(spec);
  const used = [...new Set([swarm, compose])].filter(
    (name) => isIn(own.labels.values(), name) || (isIn(elsewhere, name) && !isTaken(name)),
  );
  if (used.length > 0) return used;
  return [isTaken(swarm) ? `${swarm}-default` : swarm];
}
