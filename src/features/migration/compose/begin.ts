import { type Api, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { isDryRun } from '../../../api/objects/dry-run.js';
import { dataLossChoice } from '../../../api/objects/review-change.js';
import { isTakingOver } from '../../../manager/reconcile/placement/compose-takeover.js';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { namedMountsOf } from '../../../manager/volumes/task-volumes.js';
import { complete } from '../../../model/encoding/codec.js';
import { ShoalError } from '../../../model/errors.js';
import { newID } from '../../../model/ids.js';
import { nodeDisplayName } from '../../../model/node/node-names.js';
import { namespaceService } from '../../../model/service/container-options/shared-namespaces.js';
import { dependenciesOf } from '../../../model/service/depends-on.js';
import type { ComposeTakeover, DeployRequest, OperationInit, StackService } from '../../../model/types.js';
import { uploadOf } from '../../../model/volume/project-mounts.js';
import { type View, wholeView } from '../../../store/view.js';
import { type ComposeProject, describeProject, findProject, isRunning, type ProjectContainer } from './find-project.js';
import { recordFormerStack, unrecordedVolumes } from './former-stack.js';
import { obstaclesTo, outdatedContainers, whyLeftBehind } from './obstacles.js';
import { adoptData, dataOf, ownDataOf, projectVolumeNames } from './project-data.js';

const timeout_s_default = 600;

/** What a takeover adds to a deployment. */
export interface PlannedTakeover {
  project: ComposeProject;
  volumeNames: Readonly<Record<string, string>>;
  /** A service that was deployed beside its container is created anew: its tasks have neither that container's data nor its hold. */
  replaces(serviceName: string): boolean;
  /** From the cluster before and after the deployment's steps. Throws `failed-precondition` with all obstacles. */
  begin(before: View, after: View): { Takeover: ComposeTakeover; operations: OperationInit[] };
}

/** Undefined if the request asks for no takeover, or the stack has had it: a pipeline may keep the flag. Throws if there is no such project. */
export async function planComposeTakeover(
  api: Api,
  context: RequestContext,
  stack: string,
  { Takeover: asked, Services }: DeployRequest,
): Promise<PlannedTakeover | undefined> {
  if (!asked) return undefined;
  if (context.caller.role !== 'admin')
    throw new ShoalError('forbidden', 'a takeover stops containers outside the cluster, and needs the admin role');
  const manager = requireManager(api);
  const view = await manager.read();
  const last = view.get('ComposeTakeover', stack);
  if (isTakingOver(last)) return undefined; // the deployment is refused, unless it is the same request again
  const specs = Services.flatMap(({ Spec }) => Spec ?? []);
  const project = await findProject(manager, stack, asked.Projects.length > 0 ? asked.Projects : [stack], specs);
  if (typeof project === 'string') return last?.Phase === 'done' ? undefined : refuse(project);
  const running = project.containers.filter(isRunning);
  // The stack has newer data than those containers, and must not be removed by a failure.
  if (last?.Phase === 'done' && running.length === 0) return undefined;
  if (last?.Phase === 'done' && running.some(({ serviceName }) => view.byName('Service', serviceName)))
    refuse(
      `stack ${stack} has had its takeover, but the Compose project ${describeProject(project)} is running: stop its containers, or remove the stack`,
    );
  const volumeNames = {
    ...(last?.Project === project.name && last.VolumeNames),
    ...projectVolumeNames(stack, project, specs),
  };
  return {
    project,
    volumeNames,
    replaces: (name) => project.containers.some(({ serviceName }) => serviceName === name),
    begin(before, after) {
      const created = specs
        .map(({ Name }) => after.byName('Service', Name)!)
        .filter(({ ID }) => !before.get('Service', ID));
      const obstacles = obstaclesTo(after, stack, project, created, dataLossChoice(context) === 'accept');
      if (dataLossChoice(context) !== 'accept') obstacles.push(...outdatedContainers(before, project));
      const planning = { view: before, now: api.clock.now(), newID: () => newID(api.random) };
      obstacles.push(...unrecordedVolumes(planning, after));
      if (obstacles.length > 0)
        refuse(
          `the Compose project ${describeProject(project)} cannot be taken over, and nothing was changed:\n  ${obstacles.join('\n  ')}`,
        );
      const replaced = project.containers.filter(({ serviceName }) =>
        created.some(({ Spec }) => Spec?.Name === serviceName),
      );
      if (replaced.length === 0)
        refuse(`the Compose project ${describeProject(project)} has none of the stack's services`);
      const adoptions = replaced.flatMap((one) => adoptData(after, project, one, before.index, api.random));
      const { Former, operations } = recordFormerStack(planning, after, stack, adoptions);
      const Takeover = complete('ComposeTakeover', {
        ID: stack,
        Version: before.get('ComposeTakeover', stack)?.Version,
        Project: project.name,
        NodeID: project.host.node.ID,
        NodeName: nodeDisplayName(project.host.node),
        Phase: isDryRun(context) ? 'starting' : 'preparing', // a dry run has no node that stops containers
        Containers: containersOf(after, project),
        ServiceIDs: created.map(({ ID }) => ID),
        VolumeNames: volumeNames,
        Former,
        TimeoutSeconds: asked.TimeoutSeconds || timeout_s_default,
      });
      const record = Takeover.Version
        ? updateIfUnchanged('ComposeTakeover', Takeover)
        : { Action: 'create', ComposeTakeover: Takeover };
      return { Takeover, operations: [record, ...adoptions, ...operations] };
    },
  };
}

function refuse(text: string): never {
  throw new ShoalError('failed-precondition', text);
}

function keptDataOf(view: View, project: ComposeProject, container: ProjectContainer): string[] {
  const service = view.byName('Service', container.serviceName);
  const kept = ownDataOf(view, project, container).filter(
    (mount) => service && !whyLeftBehind(service, container.slot, mount),
  );
  return kept
    .filter(({ target }) => !uploadOf(service!.Spec!.TaskTemplate!, target))
    .map(({ source, target }) => `${source}:${target}`)
    .sort();
}

function containersOf(view: View, project: ComposeProject) {
  const { containers } = project;
  const stages = new Map<string, number>();
  // Clients stop before their servers. Many files lack `depends_on`, so a service without data counts as a client.
  const stageOf = (name: string): number => {
    if (stages.has(name)) return stages.get(name)!;
    stages.set(name, containers.some((one) => one.serviceName === name && dataOf(one).length > 0) ? 0 : 1);
    const labels = view.byName('Service', name)?.Spec?.Labels ?? {};
    const servers = [...dependenciesOf(labels).map(({ service }) => service), namespaceService(labels) ?? []].flat();
    stages.set(name, Math.max(stages.get(name)!, ...servers.map((server) => stageOf(server) + 1)));
    return stages.get(name)!;
  };
  const awaited = containers
    .flatMap(({ serviceName }) => dependenciesOf(view.byName('Service', serviceName)?.Spec?.Labels ?? {}))
    .filter(({ condition }) => condition === 'healthy');
  return containers
    .map((one) => ({
      ID: one.id,
      Name: one.name,
      ServiceName: one.serviceName,
      Slot: one.slot,
      Stage: stageOf(one.serviceName),
      WasRunning: isRunning(one),
      IsHealthAwaited: awaited.some(({ service }) => service === one.serviceName),
      RestartPolicy: one.restartPolicy?.Name,
      MaximumRetryCount: one.restartPolicy?.MaximumRetryCount,
      Data: keptDataOf(view, project, one),
    }))
    .sort((a, b) => b.Stage - a.Stage);
}

export function refuseDuringTakeover(view: View, stack: string): void {
  const last = wholeView(view).get('ComposeTakeover', stack);
  if (isTakingOver(last))
    refuse(`stack ${stack} is taking over the Compose project ${last!.Project}: deploy again when that has ended`);
}

/** The services of any deployment, with the volumes that the stack has from a project of another name. */
export function withTakenVolumes(
  view: View,
  stack: string,
  services: readonly StackService[],
  planned: PlannedTakeover | undefined,
): readonly StackService[] {
  const last = wholeView(view).get('ComposeTakeover', stack);
  const names = new Map(Object.entries(planned?.volumeNames ?? last?.VolumeNames ?? {}));
  if (names.size === 0) return services;
  return services.map((service) => {
    const Spec = complete('ServiceSpec', service.Spec!);
    for (const mount of namedMountsOf(Spec.TaskTemplate)) mount.Source = names.get(mount.Source) ?? mount.Source;
    return { ...service, Spec };
  });
}
