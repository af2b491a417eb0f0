import type { CommandContext } from '../../../../cli/base/context.js';
import type { StackPlan } from '../../../../compose/convert/plan.js';
import type { DeployResult, Preview } from '../../../../model/api-types.js';
import { normaliseImageName } from '../../../../model/service/image-name.js';
import { imageLabel } from '../../../../model/service/stack-label.js';
import { builtImageIn } from '../build/builders.js';
import { completeRequest, type DeployOptions } from './request.js';
import { tryDeployment } from './send.js';
import { getStackServices } from './stack-objects.js';

/** What a deployment would do with one object. */
export interface ObjectPreview {
  kind: 'network' | 'secret' | 'config' | 'service' | 'image' | 'container';
  name: string;
  /** `affect`: a service is sent nothing, and its tasks start or stop because of another one. `build`: of the image of the service with this name. */
  action: 'create' | 'update' | 'replace' | 'remove' | 'none' | 'affect' | 'build' | 'stop';
  /** Of services. */
  preview?: Preview;
  /** Of a secret or config. */
  changes?: NonNullable<Preview['Changes']>;
  /** Of other objects than services. */
  warnings?: readonly string[];
  /** Networks, secrets and configs of a service that the deployment would create first. */
  added?: string[];
  /** What it waits for of the services that the deployment would create before it. */
  waitsFor?: string[];
  /** How its tasks are replaced, and why. */
  strategy?: string[];
  /** Of a container that a takeover would stop: the service that gets its data. */
  successor?: { service: string; node: string; data: readonly string[] };
}

/** What deploying the plan would do, and what would follow from it. Changes nothing, and throws what it would be refused with. */
export async function previewStack(
  context: CommandContext,
  stack: string,
  plan: StackPlan,
  options: DeployOptions,
): Promise<ObjectPreview[]> {
  const builds = await assumedBuilds(context, stack, plan);
  const built = new Map([...(options.built ?? []), ...builds]);
  const request = await completeRequest(context, stack, plan, { ...options, built });
  const result = await tryDeployment(context, stack, 'deploy', request);
  const { Containers = [], NodeName: node = '' } = result.Takeover ?? {};
  return [
    ...[...builds.keys()].map((name): ObjectPreview => ({ kind: 'image', name, action: 'build' })),
    ...Containers.map(
      ({ Name: name = '', ServiceName: service = '', Data: data = [] }): ObjectPreview => ({
        kind: 'container',
        name,
        action: 'stop',
        successor: { service, node, data },
      }),
    ),
    ...previewsOf(result),
  ];
}

export function previewsOf({ Steps = [] }: DeployResult): ObjectPreview[] {
  return Steps.map(
    ({ Kind, Name = '', Action, Changes = [], Warnings = [], Preview, Added = [], WaitsFor = [], Strategy }) => {
      const step = { kind: Kind, name: Name, action: Action, ...(Strategy && { strategy: Strategy }) } as ObjectPreview;
      if (Preview) return { ...step, preview: { ...Preview, Changes, Warnings }, added: Added, waitsFor: WaitsFor };
      return {
        ...step,
        ...(Changes.length > 0 && { changes: Changes }),
        ...(Warnings.length > 0 && { warnings: Warnings }),
      };
    },
  );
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
      return [Name, builtImageIn(before?.Spec) ?? { reference: normaliseImageName(image), platforms: [] }];
    }),
  );
}
