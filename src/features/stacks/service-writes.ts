import type { ServiceRules, ServiceUpdate } from '../../manager/services/service-rules.js';
import { complete } from '../../model/encoding/codec.js';
import { stackLabel } from '../../model/service/stack-label.js';
import type { Mount, Service, ServiceSpec } from '../../model/types.js';
import { isExternalVolume } from '../../model/volume/requests.js';

export const stackRules: ServiceRules = { updated: withAddedVolumes };

/**
 * Only a compose file declares a volume as external. One that a program adds with options such as `NoCopy` looks the same, so it gets the empty driver
 * that Docker's client sends with `--mount-add`. That survives clients that send the spec back.
 */
function withAddedVolumes(after: Service, { before, given, isRestored }: ServiceUpdate): Service {
  if (given === undefined || isRestored || isFromComposeFile(given)) return after;
  const declared = new Set(externalMountsOf(before.Spec!).map(({ Source }) => Source));
  const isAdded = ({ Source }: Mount) => !declared.has(Source);
  if (!externalMountsOf(after.Spec!).some(isAdded)) return after;
  const Spec = complete('ServiceSpec', after.Spec!);
  for (const mount of externalMountsOf(Spec).filter(isAdded))
    mount.VolumeOptions!.DriverConfig = { Name: '', Options: {} };
  return { ...after, Spec };
}

/** A spec that was read from the API has the default runtime, and a template that a program has built lacks the stack's label. */
const isFromComposeFile = ({ TaskTemplate }: ServiceSpec): boolean =>
  !TaskTemplate?.Runtime && TaskTemplate?.ContainerSpec?.Labels[stackLabel] !== undefined;

const externalMountsOf = ({ TaskTemplate, Labels }: ServiceSpec): Mount[] =>
  TaskTemplate?.ContainerSpec?.Mounts.filter((mount) => isExternalVolume(mount, Labels)) ?? [];
