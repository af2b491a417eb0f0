import { ClusterSimulation } from '../../manager/dry-run/cluster-simulation.js';
import { previewsByService } from '../../manager/dry-run/preview.js';
import { yieldToEventLoop } from '../../model/async/yield-to-event-loop.js';
import { toJSON } from '../../model/encoding/message-json.js';
import { ShoalError } from '../../model/errors.js';
import type { Config, RequestOutcome, RequestsPreview, Secret, Service } from '../../model/types.js';
import { Store } from '../../store/store.js';
import type { View } from '../../store/view.js';
import { wholeView } from '../access/visible-view.js';
import { JSONBody, readRequiredJSON } from '../http/request-body.js';
import { type Api, booleanParameter, type RequestContext, requireManager } from '../http/request-context.js';
import { sendJSON } from '../http/response.js';
import { type Route, type RouteMatch, Router } from '../http/router.js';
import { requestsClusterNetwork, withClusterDriver } from '../networks/network-json.js';
import { networkRoutes } from '../networks/networks.js';
import { secretOrConfigRoutes } from '../objects/secrets-and-configs.js';
import { serviceRoutes } from '../services/services.js';
import { answerInner, apiOfCopy, type InnerRequest } from './cluster-copy.js';
import { fileChanges, serviceChanges } from './object-changes.js';

// One dry run of several requests, each of which finds what those before it have done: the deployment of a stack.

export const dryRunRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/dry-run', access: 'viewers', handle: sendLimit },
  { method: 'POST', pattern: '/shoal/dry-run', access: 'operators', handle: tryRequests },
];

/** All of them write to the store alone, and need the role that the dry run needs. */
const router = new Router([
  ...[...serviceRoutes, ...secretOrConfigRoutes('Secret'), ...secretOrConfigRoutes('Config')].filter(
    ({ method }) => method !== 'GET',
  ),
  ...networkRoutes.filter(({ pattern }) => pattern === '/networks/create'),
]);
const kinds = { services: 'Service', secrets: 'Secret', configs: 'Config', networks: 'Network' } as const;

/** It has all configs of a stack. */
const bodyLimitOf = ({ limits }: Api) => 8 * limits.body_bytes;

async function sendLimit(api: Api, context: RequestContext): Promise<void> {
  sendJSON(context, 200, { MaxBytes: bodyLimitOf(api) });
}

async function tryRequests(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const body = await readRequiredJSON({ ...api, limits: { ...api.limits, body_bytes: bodyLimitOf(api) } }, context);
  const requests = parseRequests(body);
  const withTasks = booleanParameter(context, 'tasks', true);
  // Other stacks take up ports and room, also for a caller who does not see them.
  const before = Store.copyOf(wholeView(await manager.read()));
  const simulation = new ClusterSimulation(before, api.clock.now(), api.random);
  const copy = apiOfCopy(api, context, simulation);
  const answer: RequestsPreview = { Outcomes: [], Refusal: null, Services: [] };
  try {
    for (const [route, request] of requests) {
      answer.Outcomes.push(await tryRequest(copy, context, route, request));
      if (withTasks) simulation.plan(); // the leader does not wait for the next request either
      await yieldToEventLoop(); // nothing in the copy waits for anything, and Raft's heartbeats must go on
      if (context.closed.aborted) return;
    }
  } catch (thrown) {
    if (!(thrown instanceof ShoalError)) throw thrown;
    answer.Refusal = { Status: thrown.status, Message: thrown.message };
  }
  if (withTasks && answer.Refusal === null) {
    await simulation.settle();
    const views = [manager.view, requireManager(copy).view];
    const isVisible = (name: string) => views.some((view) => view.byName('Service', name) !== undefined);
    answer.Services = previewsByService(before, simulation).filter(({ Name }) => isVisible(Name));
  }
  sendJSON(context, 200, toJSON('RequestsPreview', answer));
}

function parseRequests(body: unknown): [RouteMatch, InnerRequest][] {
  const given = new JSONBody(body).raw('Requests');
  if (!Array.isArray(given)) throw new ShoalError('invalid-argument', 'Requests: must be an array');
  return given.map((one: unknown, at) => {
    const fields = new JSONBody(one);
    const [method, target] = [fields.string('Method'), fields.string('Path')];
    const [, path = '', parameters = ''] = /^([^?]*)\??(.*)$/.exec(target) ?? [];
    const query = new URLSearchParams(parameters);
    const route = router.match(method, path);
    if (route === undefined || query.has('dryRun')) {
      throw new ShoalError(
        'invalid-argument',
        `Requests[${at}]: ${method} ${target} cannot be part of a dry run; supported: creating a network, and creating, updating and removing a service, secret or config`,
      );
    }
    return [route, { method, path, query, body: fields.raw('Body'), registryAuth: fields.string('RegistryAuth') }];
  });
}

async function tryRequest(
  copy: Api,
  context: RequestContext,
  route: RouteMatch,
  request: InnerRequest,
): Promise<RequestOutcome> {
  const manager = requireManager(copy);
  const { view } = manager;
  const kind = kinds[route.pattern.split('/')[1] as keyof typeof kinds];
  if (kind === 'Network' && !requestsClusterNetwork(withClusterDriver(request.body))) {
    throw new ShoalError(
      'forbidden',
      `The network ${new JSONBody(request.body).string('Name')} cannot be used with services. Only networks scoped to the swarm can be used, such as those created with the overlay driver.`,
    );
  }
  if (kind === 'Service') fillInFileIDs(view, request.body);
  const reference = route.params.id ?? '';
  const before = view.get(kind, reference) ?? view.byName(kind, reference);
  if (before !== undefined) request.query.set('version', String(before.Version?.Index));
  const Removed: string[] = [];
  const stopWatching = manager.watch(({ changes }) => {
    for (const change of changes) {
      const isOther = change.kind === kind && change.id !== before?.ID;
      if (isOther && change.after === undefined) Removed.push((change.before as Secret).Spec?.Name ?? '');
    }
  });
  const answer = await answerInner(copy, context, route, request).finally(stopWatching);
  const { Warnings, Warning } = (answer ?? {}) as { Warnings?: string[] | null; Warning?: string };
  const outcome = { Changes: [], Warnings: Warnings ?? (Warning ? [Warning] : []), Removed };
  const after = before && view.byName(kind, before.Spec?.Name ?? '');
  if (after === undefined || kind === 'Network') return outcome;
  const Changes =
    kind === 'Service'
      ? serviceChanges(view, before as Service, after as Service)
      : fileChanges(kind, before as Secret | Config, after as Secret | Config);
  return { ...outcome, Changes };
}

type Fields = Record<string, unknown>;
const fieldsOf = (value: unknown): Fields => (typeof value === 'object' && value !== null ? (value as Fields) : {});

/** A client cannot know the IDs of secrets and configs that the dry run creates, and gives names in their place. */
function fillInFileIDs(view: View, spec: unknown): void {
  const container = fieldsOf(fieldsOf(fieldsOf(spec).TaskTemplate).ContainerSpec);
  const fillIn = (kind: 'Secret' | 'Config', fields: Fields, key: string) => {
    const file = view.byName(kind, String(fields[key] ?? ''));
    if (file !== undefined) fields[key] = file.ID;
  };
  for (const kind of ['Secret', 'Config'] as const) {
    for (const reference of Object.values(fieldsOf(container[`${kind}s`])))
      fillIn(kind, fieldsOf(reference), `${kind}ID`);
  }
  fillIn('Config', fieldsOf(fieldsOf(container.Privileges).CredentialSpec), 'Config');
}
