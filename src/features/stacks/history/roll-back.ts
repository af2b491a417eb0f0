import type { Api, RequestContext } from '../../../api/http/request-context.js';
import { sharesCredentials } from '../../../api/services/registry-auth.js';
import { imageNameOf } from '../../../model/service/image-pin.js';
import type { DeployResult, RollbackRequest, StackContent, StackService } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import type { WantedFile } from '../deploy/file-steps.js';
import { transact } from '../deploy/transaction.js';
import { deploymentsOf } from './entries.js';
import { chooseRollbackTarget, servicesWithFailedImage } from './rollback-target.js';
import { isImageUpdate } from './summary.js';

/** Deploys what the stack had after an earlier deployment, and removes the services that it did not have. Otherwise as `deployStack`. */
export function rollBackStack(
  api: Api,
  context: RequestContext,
  stack: string,
  request: RollbackRequest,
): Promise<DeployResult> {
  return transact(api, context, stack, request, (view) => {
    const { target, warnings } = chooseRollbackTarget(view, stack, request.To, api.clock.now());
    const { Number: rollsBackTo, Content, Steps } = target;
    const later = deploymentsOf(view, stack).filter((one) => one.Number > rollsBackTo);
    const ofTarget = isImageUpdate(target) ? Steps.map(({ Name }) => Name) : [];
    const restoredImages = [...ofTarget, ...servicesWithFailedImage(view, later)];
    const { Networks: networks, Services } = Content!;
    const files = [...filesOf(view, 'Secret', Content!), ...filesOf(view, 'Config', Content!)];
    const services = Services.map((service) => withNewestLogin(view, service));
    return {
      networks,
      files,
      services,
      keptServices: [],
      resolvesImages: false,
      rollsBackTo,
      restoredImages,
      runsJobs: request.RunJobs,
      warnings,
    };
  });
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
  const hasLogin =
    present?.RegistryAuth && sharesCredentials(view.stackLimit, imageNameOf(present.Spec), imageNameOf(service.Spec));
  return hasLogin ? { ...service, RegistryAuth: present.RegistryAuth } : service;
}
