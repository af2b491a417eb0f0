import type { StackPlan } from '../../../compose/convert/plan.js';
import type { Preview, ServiceSpec } from '../../../model/api-types.js';
import { requiredPlatform } from '../../../model/node/platforms.js';
import { namespaceService } from '../../../model/service/container-options/shared-namespaces.js';
import { dependenciesOf, describeDependency } from '../../../model/service/depends-on.js';
import { normaliseImageName } from '../../../model/service/image-name.js';
import { imageLabel } from '../../../model/service/stack-label.js';
import type { CommandContext } from '../../base/context.js';
import { CliError } from '../../base/errors.js';
import { type DeployOptions, decideSteps } from './decide.js';
import { rehearse } from './rehearse.js';
import { getStackServices } from './stack-objects.js';
import type { Step } from './steps.js';

/** What a deployment would do with one object. */
export interface ObjectPreview {
  kind: Step['kind'] | 'image';
  name: string;
  /** `affect`: a service is sent nothing, and its tasks start or stop because of another one. `build`: of the image of the service with this name. */
  action: Step['action'] | 'affect' | 'build';
  /** Of services. */
  preview?: Preview;
  /** Of a secret or config. */
  changes?: Step['changes'];
  /** Of other objects than services. */
  warnings?: readonly string[];
  /** Networks, secrets and configs of a service that the deployment would create first. */
  added?: string[];
  /** What it waits for of the services that the deployment would create before it. */
  waitsFor?: string[];
}

const noTasks: Preview = { Tasks: [], Nodes: [], Steps: 0, Unfinished: false };

/** What `carryOut` would do, and what would follow from it. Changes nothing, and throws what it would be refused with. */
export async function previewStack(
  context: CommandContext,
  stack: string,
  plan: StackPlan,
  options: DeployOptions,
): Promise<ObjectPreview[]> {
  const builds = await assumedBuilds(context, stack, plan);
  const built = new Map([...(options.built ?? []), ...builds]);
  const steps = await decideSteps(context, stack, plan, { ...options, built });
  const rehearsal = await rehearse(context, steps, true);
  if (typeof rehearsal === 'string') throw new CliError(`no dry run of stack ${stack}: ${rehearsal}`);
  const { outcomes, previews } = rehearsal;
  const created = new Set(steps.filter(({ action }) => action === 'create').map(({ kind, name }) => `${kind} ${name}`));
  const found = [...builds.keys()].map((name): ObjectPreview => ({ kind: 'image', name, action: 'build' }));
  const isRemoval = ({ action }: Step) => action === 'remove';
  for (const step of [...steps.filter((one) => !isRemoval(one)), ...steps.filter(isRemoval)]) {
    const { kind, name, action, changes = [], warnings = [], service } = step;
    if (kind === 'service') {
      const isAffected = action === 'none' && Boolean(previews.get(name)?.Steps);
      const { Warnings = [], ...tasks } = ((action !== 'none' || isAffected) && previews.get(name)) || noTasks;
      const preview = { ...tasks, Changes: changes, Warnings: [...warnings, ...Warnings] };
      previews.delete(name);
      const waitsFor = action === 'create' && service ? awaited(service.spec, created) : [];
      const added = service ? usedObjects(service.spec).filter((one) => created.has(one)) : [];
      found.push({ kind, name, action: isAffected ? 'affect' : action, preview, added, waitsFor });
    } else
      found.push({
        kind,
        name,
        action,
        ...(changes.length > 0 && { changes }),
        ...(warnings.length > 0 && { warnings }),
      });
    for (const earlier of outcomes.get(step)?.Removed ?? []) found.push({ kind, name: earlier, action: 'remove' });
  }
  for (const [name, preview] of previews) {
    if (preview.Steps !== 0) found.push({ kind: 'service', name, action: 'affect', preview });
  }
  return found;
}

/** A dry run builds nothing. It takes each build to give the image that its service has. */
async function assumedBuilds(
  context: CommandContext,
  stack: string,
  { services }: StackPlan,
): Promise<NonNullable<DeployOptions['built']>> {
  const deployed = await getStackServices(context, stack);
  const toBuild = services.filter(([, [, { build }]]) => build !== undefined);
  return new Map(
    toBuild.map(([{ Name = '', Labels = {} }]) => {
      const image = Labels[imageLabel] ?? '';
      const before = deployed.find(({ Spec }) => Spec?.Name === Name && Spec.Labels?.[imageLabel] === image);
      const { ContainerSpec, Placement } = before?.Spec?.TaskTemplate ?? {};
      const [platform] = Placement?.Platforms ?? [];
      const reference = ContainerSpec?.Image ?? normaliseImageName(image);
      return [
        Name,
        { reference, platform: platform && requiredPlatform(platform.OS ?? '', platform.Architecture ?? '') },
      ];
    }),
  );
}

/** What a new service waits for of the other new ones. */
function awaited({ Labels = {} }: ServiceSpec, created: ReadonlySet<string>): string[] {
  const shared = namespaceService(Labels);
  return [
    ...dependenciesOf(Labels)
      .filter(({ service }) => created.has(`service ${service}`))
      .map(describeDependency),
    ...(created.has(`service ${shared}`) ? [`runs beside a task of ${shared}`] : []),
  ];
}

function usedObjects({ TaskTemplate: template }: ServiceSpec): string[] {
  const { Secrets = [], Configs = [] } = template?.ContainerSpec ?? {};
  return [
    ...(template?.Networks ?? []).map(({ Target }) => `network ${Target}`),
    ...Secrets.map(({ SecretName }) => `secret ${SecretName}`),
    ...Configs.map(({ ConfigName }) => `config ${ConfigName}`),
  ];
}
