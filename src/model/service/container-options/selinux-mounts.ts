import { parseList } from '../../labels/label-values.js';
import type { ServiceSpec } from '../../types.js';

export const selinuxLabel = 'shoal.volumes.selinux';

/** Parses `TARGET:z` (a label that containers share) and `TARGET:Z` (one of the container's own). Returns the option by target. */
export function parseRelabelledMounts(text: string): ReadonlyMap<string, 'z' | 'Z'> {
  return new Map(
    parseList(text).map((item) => {
      const [, target, option] = /^(\/.*):([zZ])$/s.exec(item) ?? [];
      if (target === undefined) throw new Error(`${JSON.stringify(item)}: expected a target and z or Z, as /data:z`);
      return [target, option as 'z' | 'Z'];
    }),
  );
}

/** The bind mounts whose folders the engine labels for SELinux, by target. */
export function relabelledMounts(options: Readonly<Record<string, string>>): ReadonlyMap<string, 'z' | 'Z'> {
  return options[selinuxLabel] === undefined ? new Map() : parseRelabelledMounts(options[selinuxLabel]);
}

/** Each target needs a bind mount: the folders of volumes have a label that containers may use. */
export function relabellingConflict(targets: ReadonlyMap<string, unknown>, spec: ServiceSpec): string | undefined {
  const binds = spec.TaskTemplate?.ContainerSpec?.Mounts.filter(
    ({ Type }) => (Type || 'bind').toLowerCase() === 'bind',
  );
  const target = [...targets.keys()].find((one) => !binds?.some(({ Target }) => Target === one));
  return target && `there is no bind mount at ${target}`;
}
