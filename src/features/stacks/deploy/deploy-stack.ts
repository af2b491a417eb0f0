import type { Api, RequestContext } from '../../../api/http/request-context.js';
import { networkSpecFromJSON, requestsClusterNetwork, withClusterDriver } from '../../../api/networks/network-json.js';
import { toJSON } from '../../../model/encoding/message-json.js';
import { ShoalError } from '../../../model/errors.js';
import { normaliseImageName } from '../../../model/service/image-name.js';
import { imageLabel, stackLabel } from '../../../model/service/stack-label.js';
import type {
  DeployRequest,
  DeployResult,
  NetworkCreateRequest,
  NetworkSpec,
  Service,
  StackService,
} from '../../../model/types.js';
import { fail, quotedValue } from '../../../model/validate/check.js';
import { planComposeTakeover, withTakenVolumes } from '../../migration/compose/begin.js';
import { recordProject, withPlannedMounts } from '../../project-files/deploy/apply-plan.js';
import type { WantedStack } from './decide.js';
import { transact } from './transaction.js';

/**
 * Makes the stack what the request says, all of it or nothing, with the rights of the context's caller. With `?dryRun=true` in the context it changes
 * nothing, and the steps tell what would become of the tasks. Throws `ShoalError`; only after `unavailable` may the deployment have been applied.
 */
export async function deployStack(
  api: Api,
  context: RequestContext,
  stack: string,
  request: DeployRequest,
): Promise<DeployResult> {
  checkRequest(stack, request);
  const { Secrets, Configs, Prune, Kept, ResolveImages, Project } = request;
  const Services = request.Services.map((one) => ({
    ...one,
    Spec: withPlannedMounts(stack, one.Spec!, Project?.Mounts),
  }));
  const networks = request.Networks.map(networkSpecOf);
  const files: WantedStack['files'] = [
    ...Secrets.map((spec) => ({ kind: 'Secret' as const, spec })),
    ...Configs.map((spec) => ({ kind: 'Config' as const, spec })),
  ];
  const takeover = await planComposeTakeover(api, context, stack, request);
  return transact({ ...api, hasProjectPlan: Project !== null }, context, stack, request, (view) => ({
    networks,
    files,
    project: recordProject(view, stack, request),
    services: withTakenVolumes(view, stack, Services, takeover).map((one) =>
      withKnownImage(one, view.byName('Service', one.Spec!.Name), ResolveImages),
    ),
    keptServices: Prune ? Kept : undefined,
    resolvesImages: ResolveImages,
    keepsImagesOfData: ResolveImages && !request.PullsImages,
    runsJobs: request.RunJobs,
    rollsBackTo: 0,
    takeover,
  }));
}

function checkRequest(stack: string, { Networks, Secrets, Configs, Services }: DeployRequest): void {
  const lists = { Networks, Secrets, Configs, Services: Services.map(({ Spec }) => Spec) };
  for (const [list, specs] of Object.entries(lists)) {
    const names = new Set<string>();
    for (const [at, spec] of specs.entries()) {
      const where = `${list}[${at}]`;
      if (!spec?.Name) fail(where, 'must have a name');
      if (spec.Labels[stackLabel] !== stack) fail(where, `must have the label ${stackLabel}=${stack}`);
      // Two keys of a compose file may name one network, secret or config.
      if (names.has(spec.Name) && list === 'Services') fail(where, `${quotedValue(spec.Name)} is listed twice`);
      names.add(spec.Name);
    }
  }
}

function networkSpecOf(network: NetworkCreateRequest): NetworkSpec {
  const body = withClusterDriver(toJSON('NetworkCreateRequest', { ...network, Driver: network.Driver || 'overlay' }));
  if (requestsClusterNetwork(body)) return networkSpecFromJSON(body);
  throw new ShoalError(
    'forbidden',
    `The network ${network.Name} cannot be used with services. Only networks scoped to the swarm can be used, such as those created with the overlay driver.`,
  );
}

/** An image that the file names as before keeps its digest, unless the client has found another: a changed name would restart every task. */
function withKnownImage(service: StackService, before: Service | undefined, isResolved: boolean): StackService {
  const { Labels, TaskTemplate: template } = service.Spec!;
  const known = before?.Spec?.TaskTemplate;
  const isSameName = Labels[imageLabel] !== undefined && before?.Spec?.Labels[imageLabel] === Labels[imageLabel];
  if (!isSameName || service.IsImageLocal || !template?.ContainerSpec || !known?.ContainerSpec) return service;
  const { Image } = known.ContainerSpec;
  if (isResolved && !Image.startsWith(`${normaliseImageName(template.ContainerSpec.Image)}@`)) return service;
  const placement = template.Placement ?? { Constraints: [], Preferences: [], MaxReplicas: 0, Platforms: [] };
  const Platforms = placement.Platforms.length > 0 ? placement.Platforms : (known.Placement?.Platforms ?? []);
  const TaskTemplate = {
    ...template,
    ContainerSpec: { ...template.ContainerSpec, Image },
    Placement: { ...placement, Platforms },
  };
  return { ...service, Spec: { ...service.Spec!, TaskTemplate } };
}
