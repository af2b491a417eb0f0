import type { Mount } from '../../model/api-types.js';
import { bindRecursions } from '../../model/service/bind-recursions.js';
import { normaliseImageName } from '../../model/service/image-name.js';
import { errorAt } from '../document.js';
import { ComposeError } from '../errors.js';
import { isExternal, isOfOtherStack, objectName, ownerKey, stackLabels } from '../names.js';
import { noteDifference, type Project, resolveNodePath } from '../project.js';
import type { ComposeService } from '../schema-service.js';
import type { ComposeMount } from '../short-syntax.js';

const sharedMemory = '/dev/shm';

/** What the engine sets for every tmpfs. */
const tmpfsDefaults = ['noexec', 'nosuid', 'nodev'];

/** Whether a tmpfs has options that a mount has no field for. To a mount 0 is the default; to the kernel it is no limit, or no access. */
export function hasMountOptions({ tmpfs: { size, mode, options = [] } = {} }: ComposeMount): boolean {
  return size === 0 || mode === 0 || options.some((option) => !tmpfsDefaults.includes(option));
}

/** Throws for undeclared volumes, and for options that do not fit the mount's type. */
export function convertMounts(stack: string, project: Project, name: string, service: ComposeService): Mount[] {
  const mounts = [...(service.volumes ?? []), ...(service.tmpfs ?? [])];
  // Replaces the engine's default /dev/shm of 64 MB.
  if (service.shm_size && !mounts.some(({ target }) => target === sharedMemory)) {
    mounts.push({ type: 'tmpfs', target: sharedMemory, tmpfs: { size: service.shm_size, mode: 0o1777 } });
  }
  return mounts.map((mount) => {
    if (mount.bind?.selinux && mount.bind.create_host_path === false) {
      const text = 'create_host_path: false has no effect together with selinux: a missing directory is created';
      noteDifference(project, ['services', name, 'volumes'], text);
    }
    try {
      return convertMount(stack, project, mount, service.volume_driver);
    } catch (thrown) {
      throw errorAt(project.documents, ['services', name, 'volumes'], `service ${name}: ${(thrown as Error).message}`);
    }
  });
}

function convertMount(stack: string, project: Project, composeMount: ComposeMount, volumeDriver?: string): Mount {
  const { type = 'volume' } = composeMount;
  for (const options of ['bind', 'volume', 'tmpfs', 'image'] as const) {
    if (composeMount[options] !== undefined && options !== type) {
      throw new ComposeError(`${options} options are incompatible with type ${type}`);
    }
  }
  if (!['bind', 'volume', 'tmpfs', 'image', 'npipe'].includes(type)) {
    throw new ComposeError(`volume type must be volume, bind, tmpfs, image or npipe, not ${type}`);
  }
  const mount: Mount = { Type: type, Target: composeMount.target ?? '' };
  if (composeMount.read_only) mount.ReadOnly = true;
  if (composeMount.consistency) mount.Consistency = composeMount.consistency;
  if (type === 'tmpfs') {
    if (composeMount.source) throw new ComposeError('invalid tmpfs source, source must be empty');
    const { size, mode } = composeMount.tmpfs ?? {};
    if (size !== undefined || mode !== undefined) {
      mount.TmpfsOptions = {
        ...(size === undefined ? {} : { SizeBytes: size }),
        ...(mode === undefined ? {} : { Mode: mode }),
      };
    }
  } else if (type === 'volume') {
    setVolume(mount, stack, project, composeMount, volumeDriver);
  } else if (type === 'image') {
    if (!composeMount.source) throw new ComposeError('invalid image source, source cannot be empty');
    mount.Source = normaliseImageName(composeMount.source);
    // Also when it is empty, as deployed services have it: a difference would replace their tasks.
    mount.ImageOptions = { Subpath: composeMount.image?.subpath ?? '' };
  } else {
    if (!composeMount.source) throw new ComposeError(`invalid ${type} source, source cannot be empty`);
    if (isOfOtherStack(stack, composeMount))
      throw new ComposeError(
        `${composeMount.source} has the data of the stack that this file was exported from. Give the mount another source, such as ./data, and remove its ${ownerKey}`,
      );
    mount.Source = type === 'bind' ? resolveNodePath(composeMount.source, project) : composeMount.source;
    const {
      propagation,
      recursive = 'enabled',
      create_host_path: createsHostPath = type === 'bind',
    } = composeMount.bind ?? {};
    if (propagation || createsHostPath || type === 'bind') {
      mount.BindOptions = {
        ...bindRecursions[recursive],
        ...(propagation && { Propagation: propagation }),
        ...(createsHostPath && { CreateMountpoint: true }),
      };
    }
  }
  return mount;
}

/** `volumeDriver` is for volumes that declare none. */
function setVolume(
  mount: Mount,
  stack: string,
  project: Project,
  composeMount: ComposeMount,
  volumeDriver: string | undefined,
): void {
  const { nocopy = false, subpath, labels } = composeMount.volume ?? {};
  const options: NonNullable<Mount['VolumeOptions']> = {
    ...(nocopy ? { NoCopy: true } : {}),
    ...(subpath ? { Subpath: subpath } : {}),
    // A named volume has the labels of its declaration.
    ...(labels?.size && !composeMount.source ? { Labels: Object.fromEntries(labels) } : {}),
  };
  if (composeMount.source) {
    const declared = project.volumes.get(composeMount.source);
    if (declared === undefined) throw new ComposeError(`undefined volume ${JSON.stringify(composeMount.source)}`);
    mount.Source = objectName(stack, composeMount.source, declared);
    if (!isExternal(declared)) {
      options.Labels = stackLabels(stack, declared.labels);
      const driver = declared.driver || volumeDriver;
      if (driver || declared.driver_opts) {
        options.DriverConfig = {
          Name: driver ?? '',
          ...(declared.driver_opts ? { Options: Object.fromEntries(declared.driver_opts) } : {}),
        };
      }
    }
  } else if (volumeDriver) options.DriverConfig = { Name: volumeDriver };
  // As in Docker's client, options without the stack's label tell the daemon that a volume is external.
  if (composeMount.source || Object.keys(options).length > 0) mount.VolumeOptions = options;
}
