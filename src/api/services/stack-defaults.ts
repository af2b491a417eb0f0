import { stackLabel } from '../../model/service/stack-label.js';
import type { BindOptions, ServiceSpec } from '../../model/types.js';
import { withForeignTemplates } from '../../template/index.js';

const createsFolder: BindOptions = {
  Propagation: '',
  NonRecursive: false,
  CreateMountpoint: true,
  ReadOnlyNonRecursive: false,
  ReadOnlyForceRecursive: false,
};

/**
 * What compose files mean, and clients do not send. The folder of a bind mount is created where it is missing: Docker's client sends such mounts without
 * `BindOptions`. And text in double braces that is no template of the cluster is for the program. Services without a stack stay as they are.
 */
export function withStackDefaults(spec: ServiceSpec): ServiceSpec {
  const container = spec.TaskTemplate?.ContainerSpec;
  const isPlainBind = ({ Type, BindOptions }: NonNullable<typeof container>['Mounts'][number]) =>
    Type === 'bind' && BindOptions === null;
  if (!container || spec.Labels[stackLabel] === undefined) return spec;
  const Mounts = container.Mounts.map((mount) =>
    isPlainBind(mount) ? { ...mount, BindOptions: createsFolder } : mount,
  );
  const ContainerSpec = withForeignTemplates({ ...container, Mounts });
  return { ...spec, TaskTemplate: { ...spec.TaskTemplate!, ContainerSpec } };
}
