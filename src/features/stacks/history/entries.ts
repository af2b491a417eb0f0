import { complete } from '../../../model/encoding/codec.js';
import { networkAttachmentsOf } from '../../../model/service/service-networks.js';
import { hasVersions, stackLabel } from '../../../model/service/stack-label.js';
import type {
  Deployment,
  NetworkAttachmentConfig,
  OperationInit,
  ServiceSpec,
  StackContent,
} from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { objectsOfStack } from '../stack-objects.js';
import { isImageUpdate } from './summary.js';

/** Of users' deployments, and of automatic image updates besides. */
export const entries_max = 10;

/** The oldest first. */
export function deploymentsOf(view: View, stack: string): Deployment[] {
  return objectsOfStack(view, 'Deployment', stack).sort((a, b) => a.Number - b.Number);
}

/** The oldest first, without automatic image updates. */
export const userDeploymentsOf = (view: View, stack: string): Deployment[] =>
  deploymentsOf(view, stack).filter((one) => !isImageUpdate(one));

export const specIn = (entry: Deployment | undefined, name: string) =>
  entry?.Content?.Services.find(({ Spec }) => Spec!.Name === name)?.Spec;

/** The next entry of the stack's history. `ID`: that of its release. */
export function newEntry(view: View, stack: string, ID: string, fields: Partial<Deployment>): Deployment {
  const number = (deploymentsOf(view, stack).at(-1)?.Number ?? 0) + 1;
  const Spec = { Name: `${stack}/${number}`, Labels: { [stackLabel]: stack } };
  const Outcome = { State: 'pending' as const };
  return complete('Deployment', { ...fields, ID, Spec, Number: number, Outcome });
}

export const removeEntry = ({ ID }: Deployment): OperationInit => ({ Action: 'remove', Kind: 'Deployment', ID });

export function contentOf(view: View, stack: string, services = objectsOfStack(view, 'Service', stack)): StackContent {
  const filesOf = (kind: 'Secret' | 'Config') =>
    objectsOfStack(view, kind, stack)
      .filter(hasVersions)
      .map(({ ID, Spec }) => ({ ID, Name: Spec!.Name, Labels: Spec!.Labels }));
  const Services = services.map(({ Spec, RegistryAuth }) => ({
    Spec: withNetworkNames(view, Spec!),
    RegistryAuth,
    IsImageLocal: false,
  }));
  const Networks = objectsOfStack(view, 'Network', stack).map(({ Spec }) => Spec!);
  return { Networks, Secrets: filesOf('Secret'), Configs: filesOf('Config'), Services };
}

/** A copy with the names of its networks. */
function withNetworkNames(view: View, stored: ServiceSpec): ServiceSpec {
  const spec = complete('ServiceSpec', stored);
  for (const attachment of networkAttachmentsOf(spec) as NetworkAttachmentConfig[]) {
    attachment.Target = view.get('Network', attachment.Target)?.Spec?.Name ?? attachment.Target;
  }
  return spec;
}
