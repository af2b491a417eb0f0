import { posix } from 'node:path';
import type { Mount } from '../types.js';
import {
  checkLabels,
  checkNoControlCharacters,
  checkNotNegative,
  checkOneOf,
  fail,
  failWith,
  hasTemplate,
  quotedValue,
} from './check.js';
import { checkImage } from './image.js';

const optionsOf: Readonly<Record<string, 'BindOptions' | 'VolumeOptions' | 'TmpfsOptions' | 'ImageOptions'>> = {
  bind: 'BindOptions',
  volume: 'VolumeOptions',
  tmpfs: 'TmpfsOptions',
  image: 'ImageOptions',
};

/** Why the engine would refuse the name; undefined if it would not. */
export function volumeNameProblem(name: string, length_max = Number.POSITIVE_INFINITY): string | undefined {
  const refusal = `${quotedValue(name)} is not a volume name`;
  if (!/^([a-zA-Z0-9][\w.-]*)?$/.test(name)) return `${refusal}; only [a-zA-Z0-9][a-zA-Z0-9_.-] are allowed`;
  if (name.length < 2) return `${refusal}; Docker Engine needs at least two characters`;
  return name.length > length_max ? `${refusal}; at most ${length_max} characters are allowed` : undefined;
}

export function checkMounts(where: string, mounts: readonly Mount[]): void {
  const targets = new Set<string>();
  for (const [at, mount] of mounts.entries()) {
    checkMount(`${where}[${at}]`, mount);
    const target = posix.resolve('/', mount.Target);
    if (targets.has(target)) {
      failWith(`ContainerSpec: duplicate mount point: ${mount.Target}`, `${where}[${at}].Target`);
    }
    targets.add(target);
  }
}

function checkMount(where: string, mount: Mount): void {
  const { Type: type, Source: source, Target: target } = mount;
  if (type === 'cluster')
    fail(`${where}.Type`, 'cluster volumes are not supported; use volume or bind', 'not-supported');
  checkOneOf(`${where}.Type`, type, ['', 'bind', 'volume', 'tmpfs', 'image']);
  checkNoControlCharacters(`${where}.Source`, source);
  checkNoControlCharacters(`${where}.Target`, target);
  if (!target.startsWith('/') && !hasTemplate(target)) {
    failWith(`invalid mount target, must be an absolute path: ${quotedValue(target)}`, `${where}.Target`);
  }
  if (posix.normalize(target) === '/') fail(`${where}.Target`, 'must not be the root of the container');
  if (type === 'tmpfs' && source !== '') failWith('invalid tmpfs source, source must be empty', `${where}.Source`);
  if (type === 'volume' && source !== '' && !hasTemplate(source)) {
    const problem = volumeNameProblem(source);
    if (problem) fail(`${where}.Source`, problem);
  }
  if ((type === 'bind' || type === '') && !source.startsWith('/') && !hasTemplate(source)) {
    failWith(`invalid bind mount source, must be an absolute path: ${quotedValue(source)}`, `${where}.Source`);
  }
  if (type === 'image') checkImage(`${where}.Source`, source);
  checkOneOf(`${where}.Consistency`, mount.Consistency, ['', 'default', 'consistent', 'cached', 'delegated']);
  for (const options of Object.values(optionsOf)) {
    if (mount[options] && options !== optionsOf[type || 'bind']) {
      fail(`${where}.${options}`, `must not be given on a mount of type ${type || 'bind'}`);
    }
  }
  if (mount.BindOptions) {
    const propagations = ['', 'private', 'rprivate', 'shared', 'rshared', 'slave', 'rslave'];
    checkOneOf(`${where}.BindOptions.Propagation`, mount.BindOptions.Propagation, propagations);
  }
  if (mount.VolumeOptions) {
    checkLabels(`${where}.VolumeOptions.Labels`, mount.VolumeOptions.Labels);
    checkLabels(`${where}.VolumeOptions.DriverConfig.Options`, mount.VolumeOptions.DriverConfig?.Options ?? {});
    checkSubpath(`${where}.VolumeOptions.Subpath`, mount.VolumeOptions.Subpath, 'volume');
  }
  if (mount.ImageOptions) checkSubpath(`${where}.ImageOptions.Subpath`, mount.ImageOptions.Subpath, 'image');
  if (mount.TmpfsOptions) checkNotNegative(`${where}.TmpfsOptions.SizeBytes`, mount.TmpfsOptions.SizeBytes);
}

function checkSubpath(where: string, subpath: string, within: string): void {
  checkNoControlCharacters(where, subpath);
  if (subpath.startsWith('/') || subpath.split('/').includes('..')) {
    fail(where, `must be a relative path within the ${within}`);
  }
}
