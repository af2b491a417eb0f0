import { resolve } from 'node:path';
import type { Mount } from '../../../model/api-types.js';
import { bindRecursions } from '../../../model/service/bind-recursions.js';
import { splitKeyValues } from '../../../model/shell-words.js';
import { splitPair } from '../../../model/text.js';
import { toLinuxPath } from '../../../model/volume/client-path.js';
import { cleanPath } from '../../../model/volume/directories.js';
import { parseBoolean } from '../../base/command-line/flag.js';
import { parseBytes } from '../../base/output/units.js';

const types = ['bind', 'volume', 'tmpfs', 'image', 'npipe', 'cluster'];
const switches = ['readonly', 'ro', 'volume-nocopy', 'bind-create-src', 'bind-nonrecursive'];

type Group = 'volume' | 'bind' | 'tmpfs' | 'image';

/** Parses `--mount`: `type=volume,source=data,target=/data,readonly`. Throws with the field that is wrong. */
export function parseMount(text: string): Mount {
  const mount: Mount = { Type: 'volume' };
  const used = new Set<Group>();
  for (const { key, value, field } of splitKeyValues(text)) {
    if (value === undefined && !switches.includes(key))
      throw new Error(`invalid field '${field}' must be a key=value pair`);
    const group = /^(volume|bind|tmpfs|image)-/.exec(key)?.[1] as Group | undefined;
    if (group !== undefined) used.add(group);
    if (!setField(mount, key, value ?? 'true', field)) throw new Error(`unexpected key '${key}' in '${field}'`);
  }
  if (!types.includes(mount.Type ?? '')) throw new Error(`invalid mount type '${mount.Type}': use ${types.join(', ')}`);
  if (!mount.Target) throw new Error('target is required');
  for (const group of used) {
    if (group !== mount.Type) throw new Error(`cannot mix '${group}-*' options with mount type '${mount.Type}'`);
  }
  if (mount.Type === 'bind' && !mount.Source)
    throw new Error('source is required for mounts of type bind: a path on the node');
  if (mount.BindOptions?.ReadOnlyForceRecursive) checkForcedReadOnly(mount);
  return mount;
}

/** Returns false for unknown keys. */
function setField(mount: Mount, key: string, value: string, field: string): boolean {
  const flagged = () => {
    try {
      return parseBoolean(value);
    } catch {
      throw new Error(`invalid value for ${key}: ${value}`);
    }
  };
  const volume = () => {
    mount.VolumeOptions ??= {};
    return mount.VolumeOptions;
  };
  switch (key) {
    case 'type':
      mount.Type = value.toLowerCase();
      return true;
    case 'source':
    case 'src':
      mount.Source =
        value === '.' || value.startsWith('./') || value.startsWith('../') ? toLinuxPath(resolve(value)) : value;
      return true;
    case 'target':
    case 'dst':
    case 'destination':
      mount.Target = value;
      return true;
    case 'readonly':
    case 'ro':
      mount.ReadOnly = flagged();
      return true;
    case 'consistency':
      mount.Consistency = value.toLowerCase();
      return true;
    case 'volume-nocopy':
      volume().NoCopy = flagged();
      return true;
    case 'volume-label':
      volume().Labels = { ...volume().Labels, ...keyed(value) };
      return true;
    case 'volume-driver':
      volume().DriverConfig = { ...volume().DriverConfig, Name: value };
      return true;
    case 'volume-opt':
      volume().DriverConfig = {
        ...volume().DriverConfig,
        Options: { ...volume().DriverConfig?.Options, ...keyed(value) },
      };
      return true;
    case 'volume-subpath':
      volume().Subpath = value;
      return true;
    case 'image-subpath':
      mount.ImageOptions = { Subpath: value };
      return true;
    case 'tmpfs-size':
      mount.TmpfsOptions = { ...mount.TmpfsOptions, SizeBytes: parseBytes(value) };
      return true;
    case 'tmpfs-mode':
      if (!/^[0-7]{1,5}$/.test(value)) throw new Error(`invalid value for ${key}: ${value}: use octal digits`);
      mount.TmpfsOptions = { ...mount.TmpfsOptions, Mode: Number.parseInt(value, 8) };
      return true;
  }
  return setBindField(mount, key, value, flagged, field);
}

function setBindField(mount: Mount, key: string, value: string, flagged: () => boolean, field: string): boolean {
  switch (key) {
    case 'bind-propagation':
      mount.BindOptions = { ...mount.BindOptions, Propagation: value.toLowerCase() };
      return true;
    case 'bind-nonrecursive':
      mount.BindOptions = { ...mount.BindOptions, NonRecursive: flagged() };
      return true;
    case 'bind-create-src':
      mount.BindOptions = { ...mount.BindOptions, CreateMountpoint: flagged() };
      return true;
    case 'bind-recursive': {
      const options = bindRecursions[value];
      if (options === undefined) {
        throw new Error(
          `invalid value for ${key}: ${value} in '${field}' (must be "enabled", "disabled", "writable", or "readonly")`,
        );
      }
      mount.BindOptions = { ...mount.BindOptions, ...options };
      return true;
    }
  }
  return false;
}

function checkForcedReadOnly(mount: Mount): void {
  if (!mount.ReadOnly)
    throw new Error(`option 'bind-recursive=readonly' requires 'readonly' to be specified in conjunction`);
  if (mount.BindOptions?.Propagation !== 'rprivate') {
    throw new Error(
      `option 'bind-recursive=readonly' requires 'bind-propagation=rprivate' to be specified in conjunction`,
    );
  }
}

function keyed(value: string): Record<string, string> {
  return Object.fromEntries([splitPair(value)]);
}

/** Removes mounts by target and adds others, which replace those at the same target. */
export function mergeMounts(mounts: readonly Mount[], removed: readonly string[], added: readonly Mount[]): Mount[] {
  const byTarget = new Map<string, Mount>();
  for (const mount of added) {
    if (byTarget.has(mount.Target ?? '')) throw new Error(`duplicate mount target: ${mount.Target}`);
    byTarget.set(mount.Target ?? '', mount);
  }
  const replaced = [...byTarget.keys()].map(cleanPath);
  const kept = mounts.filter(({ Target = '' }) => !replaced.includes(cleanPath(Target)) && !removed.includes(Target));
  const sorted = (mount: Mount) => `${mount.Source ?? ''}\u0000${mount.Target ?? ''}`;
  return [...kept, ...[...byTarget.values()].filter((mount) => !removed.includes(mount.Target ?? ''))].sort((a, b) =>
    sorted(a) < sorted(b) ? -1 : 1,
  );
}
