import { withoutHiddenPreemptors } from '../../../api/access/visible-view.js';
import type { Api } from '../../../api/http/request-context.js';
import { ClusterSimulation } from '../../../manager/dry-run/cluster-simulation.js';
import { previewsByService } from '../../../manager/dry-run/preview.js';
import { describeStrategy } from '../../../manager/services/release-strategy.js';
import { complete } from '../../../model/encoding/codec.js';
import { namespaceService } from '../../../model/service/container-options/shared-namespaces.js';
import { dependenciesOf, describeDependency } from '../../../model/service/depends-on.js';
import { networkAttachmentsOf } from '../../../model/service/service-networks.js';
import type { DeployStep, OperationInit, Preview, ServiceSpec } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import type { Rehearsal } from './rehearsal.js';

const noTasks = complete('Preview', {});

/** The steps of a dry run: with what follows from the transaction for the tasks of each service, and with removed services last. */
export async function previewSteps(
  api: Api,
  { before, view }: Rehearsal,
  operations: readonly OperationInit[],
  steps: readonly DeployStep[],
): Promise<DeployStep[]> {
  const simulation = new ClusterSimulation(before, api.clock.now(), api.random);
  simulation.change(operations);
  await simulation.settle();
  const previews = previewsByService(before, simulation, (task) => withoutHiddenPreemptors(view, task));
  const created = new Set(steps.filter(({ Action }) => Action === 'create').map(({ Kind, Name }) => `${Kind} ${Name}`));
  const named = new Set(steps.filter(({ Kind }) => Kind === 'service').map(({ Name }) => Name));
  const others = [...previews]
    .filter(([name, { Steps }]) => !named.has(name) && Steps > 0 && view.byName('Service', name) !== undefined)
    .map(([Name]) => complete('DeployStep', { Kind: 'service', Name, Action: 'none' }));
  const isPruned = ({ Kind, Action }: DeployStep) => Kind === 'service' && Action === 'remove';
  return [...steps.filter((step) => !isPruned(step)), ...steps.filter(isPruned), ...others].map((step) => {
    if (step.Kind !== 'service') return step;
    const service = view.get('Service', step.ID);
    const spec = service?.Spec;
    return {
      ...withTasks(step, previews.get(step.Name) ?? noTasks),
      Added: spec ? usedObjects(view, spec).filter((one) => created.has(one)) : [],
      WaitsFor: spec && step.Action === 'create' ? awaited(spec, created) : [],
      Strategy:
        step.IsSkippedJob && step.Action !== 'none'
          ? ['is a job, and does not run']
          : service && step.Action === 'update'
            ? describeStrategy(service)
            : [],
    };
  });
}

function withTasks(step: DeployStep, preview: Preview): DeployStep {
  if (step.Action === 'none' && preview.Steps === 0) return { ...step, Preview: noTasks };
  const Action = step.Action === 'none' ? 'affect' : step.Action;
  return { ...step, Action, Warnings: [...step.Warnings, ...preview.Warnings], Preview: { ...preview, Warnings: [] } };
}

/** What a new service waits for of the other new ones. */
function awaited({ Labels }: ServiceSpec, created: ReadonlySet<string>): string[] {
  const shared = namespaceService(Labels);
  return [
    ...dependenciesOf(Labels)
      .filter(({ service }) => created.has(`service ${service}`))
      .map(describeDependency),
    ...(created.has(`service ${shared}`) ? [`runs alongside a task of ${shared}`] : []),
  ];
}

function usedObjects(view: View, spec: ServiceSpec): string[] {
  const { Secrets = [], Configs = [] } = spec.TaskTemplate?.ContainerSpec ?? {};
  return [
    ...networkAttachmentsOf(spec).map(({ Target }) => `network ${view.get('Network', Target)?.Spec?.Name}`),
    ...Secrets.map(({ SecretName }) => `secret ${SecretName}`),
    ...Configs.map(({ ConfigName }) => `config ${ConfigName}`),
  ];
}
