import { ShoalError } from '../../model/errors.js';
import type { Mount, Task } from '../../model/types.js';
import { cleanPath } from '../../model/volume/directories.js';
import { mountedKeptVolumes } from '../../model/volume/kept-volumes.js';
import type { MountConfig } from '../engine/container.js';

/** The first engine whose mounts can create their source (API 1.42). */
const createsSourceMajor = 23;

/**
 * Converts a bind mount to `source:target:options`, which can do two things that mounts cannot: label the folder for SELinux (`selinux`: z or Z), and
 * create it on old engines. Undefined where neither is needed. Throws `not-supported` for a folder to be labelled whose other options this form lacks.
 */
export function bindString(mount: Mount, engineMajor: number, selinux?: 'z' | 'Z'): string | undefined {
  const { BindOptions: bind, Source, Target } = mount;
  if (mount.Type !== 'bind') return undefined;
  if (selinux === undefined && (!bind?.CreateMountpoint || engineMajor >= createsSourceMajor)) return undefined;
  const isExpressible =
    !bind?.NonRecursive && !bind?.ReadOnlyForceRecursive && !Source.includes(':') && !Target.includes(':');
  if (!isExpressible) {
    if (selinux === undefined) return undefined;
    throw new ShoalError(
      'not-supported',
      `the mount at ${Target} cannot be labelled for SELinux: its paths must have no colon, and it must be recursive`,
    );
  }
  const options = [mount.ReadOnly ? 'ro' : 'rw', bind?.Propagation, selinux].filter(Boolean);
  return `${Source}:${Target}:${options.join(',')}`;
}

/** A kept volume becomes the source of the anonymous mount at its target, or takes the place of the image's VOLUME. */
export function withKeptVolumes(task: Task, mounts: readonly Mount[]): Mount[] {
  const all = new Map(mounts.map((mount) => [cleanPath(mount.Target), mount]));
  for (const kept of mountedKeptVolumes(task)) {
    const own = all.get(kept.Target) ?? kept;
    const Labels = { ...own.VolumeOptions?.Labels, ...kept.VolumeOptions?.Labels };
    const VolumeOptions = own.VolumeOptions ? { ...own.VolumeOptions, Labels } : kept.VolumeOptions;
    all.set(kept.Target, { ...own, Source: kept.Source, VolumeOptions });
  }
  return task.KeptVolumes ? [...all.values()] : [...mounts];
}

/** The engine rejects the container if such a source has disappeared, instead of creating an empty directory. */
export function withExpectedPaths({ ExpectedPaths }: Task, mounts: readonly Mount[]): Mount[] {
  return mounts.map((mount) =>
    mount.BindOptions && ExpectedPaths?.Paths.some(({ Path }) => Path === cleanPath(mount.Source))
      ? { ...mount, BindOptions: { ...mount.BindOptions, CreateMountpoint: false } }
      : mount,
  );
}

/** Converts a task's mount to the engine's format. Unset options are omitted, so that the engine's defaults apply. */
export function mountConfig(mount: Mount): MountConfig {
  const { BindOptions: bind, VolumeOptions: volume, TmpfsOptions: tmpfs } = mount;
  return {
    Type: mount.Type,
    Source: mount.Source || undefined,
    Target: mount.Target,
    ReadOnly: mount.ReadOnly || undefined,
    Consistency: mount.Consistency || undefined,
    BindOptions: bind
      ? {
          Propagation: bind.Propagation || undefined,
          NonRecursive: bind.NonRecursive || undefined,
          CreateMountpoint: bind.CreateMountpoint || undefined,
          ReadOnlyNonRecursive: bind.ReadOnlyNonRecursive || undefined,
          ReadOnlyForceRecursive: bind.ReadOnlyForceRecursive || undefined,
        }
      : undefined,
    VolumeOptions: volume
      ? {
          NoCopy: volume.NoCopy || undefined,
          Labels: volume.Labels,
          DriverConfig: volume.DriverConfig
            ? { Name: volume.DriverConfig.Name, Options: volume.DriverConfig.Options }
            : undefined,
          Subpath: volume.Subpath || undefined,
        }
      : undefined,
    TmpfsOptions: tmpfs ? { SizeBytes: tmpfs.SizeBytes || undefined, Mode: tmpfs.Mode || undefined } : undefined,
    ...(mount.ImageOptions?.Subpath && { ImageOptions: { Subpath: mount.ImageOptions.Subpath } }),
  };
}
