import { isDeepStrictEqual } from 'node:util';
import type { Api, RequestContext } from '../../../api/http/request-context.js';
import { ShoalError } from '../../../model/errors.js';
import { isEnabled, levelOf, versionOfLevel } from '../../../model/feature-level.js';
import { registryOf } from '../../../model/service/image-name.js';
import type {
  Deployment,
  DeployResult,
  RollbackRequest,
  ServiceSpec,
  StackContent,
  StackService,
} from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import type { WantedFile } from '../deploy/file-steps.js';
import { transact } from '../deploy/transaction.js';
import { deploymentsOf, differingServices } from './deployments.js';

/** Deploys what the stack had after an earlier deployment, and removes the services that it did not have. Otherwise as `deployStack`. */
export function rollBackStack(
  api: Api,
  context: RequestContext,
  stack: string,
  request: RollbackRequest,
): Promise<DeployResult> {
  return transact(api, context, stack, request, (view) => {
    const { Number: rollsBackTo, Content } = targetOf(view, stack, request.To);
    const { Networks: networks, Services } = Content!;
    const files = [...filesOf(view, 'Secret', Content!), ...filesOf(view, 'Config', Content!)];
    const services = Services.map((service) => withNewestLogin(view, service));
    return { networks, files, services, keptServices: [], resolvesImages: false, rollsBackTo };
  });
}

function targetOf(view: View, stack: string, number: number): Deployment {
  if (!isEnabled('stack-history', view.cluster())) {
    const version = versionOfLevel(levelOf('stack-history'));
    throw new ShoalError(
      'failed-precondition',
      `stacks have no history before all managers run shoal ${version} or newer`,
    );
  }
  const all = deploymentsOf(view, stack);
  const last = all.at(-1);
  if (last === undefined) throw new ShoalError('not-found', `no deployment of a stack ${stack} is recorded`);
  const isTarget = (one: Deployment) =>
    number === 0 ? differs(view, one.Content!, last.Content!) : one.Number === number;
  const target = [...all].reverse().find(isTarget);
  if (target !== undefined) return target;
  const missing = number === 0 ? `earlier deployment that differs from the last one` : `deployment ${number}`;
  const kept = all.length === 1 ? `only ${last.Number}` : `${all[0]!.Number} to ${last.Number}`;
  throw new ShoalError('not-found', `stack ${stack} has no ${missing}: its history has ${kept}`);
}

/** One that only ran a job again, or tried a failed update once more, is nothing to go back to. */
function differs(view: View, one: StackContent, other: StackContent): boolean {
  const hasSameFiles = isDeepStrictEqual([one.Secrets, one.Configs], [other.Secrets, other.Configs]);
  return !hasSameFiles || differingServices(view, [one, other]).length > 0;
}

/** Without those that a user has removed since. */
function filesOf(view: View, kind: WantedFile['kind'], content: StackContent): WantedFile[] {
  return content[`${kind}s`].flatMap(({ ID, Name, Labels }) => {
    const version = view.get(kind, ID);
    return version ? [{ kind, version, spec: { ...version.Spec!, Name, Labels } }] : [];
  });
}

/** The password of that time may have been changed since. */
function withNewestLogin(view: View, service: StackService): StackService {
  const present = view.byName('Service', service.Spec!.Name);
  const registry = (spec: ServiceSpec | null) => registryOf(spec?.TaskTemplate?.ContainerSpec?.Image ?? '');
  const hasLogin = present?.RegistryAuth && registry(present.Spec) === registry(service.Spec);
  return hasLogin ? { ...service, RegistryAuth: present.RegistryAuth } : service;
}
