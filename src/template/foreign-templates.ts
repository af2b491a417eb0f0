import type { ContainerSpec } from '../model/types.js';
import { isValidTemplate } from './validate-templates.js';

/**
 * Escapes what the cluster would take for a template, but is meant for the program in the container: `{{ .GatewayID }}`. What names the service, node or
 * task stays a template, as in Docker's Swarm mode, also if it is wrong.
 */
function escapeForeignTemplate(text: string): string {
  const isForeign = text.includes('{{') && !/\{\{[^}]*\.(?:Service|Node|Task)\b/.test(text) && !isValidTemplate(text);
  return isForeign ? text.replaceAll('{{', '{{"{{"}}') : text;
}

const escapeValues = (map: Readonly<Record<string, string>>) =>
  Object.fromEntries(Object.entries(map).map(([key, value]) => [key, escapeForeignTemplate(value)]));

/** Escapes foreign templates in the fields that the cluster expands. */
export function withForeignTemplates(container: ContainerSpec): ContainerSpec {
  const { Env, Mounts, Hostname } = container;
  return {
    ...container,
    Env: Env.map(escapeForeignTemplate),
    Hostname: escapeForeignTemplate(Hostname),
    Mounts: Mounts.map(({ VolumeOptions: volume, ...mount }) => ({
      ...mount,
      Source: escapeForeignTemplate(mount.Source),
      VolumeOptions: volume && {
        ...volume,
        Labels: escapeValues(volume.Labels),
        DriverConfig: volume.DriverConfig && {
          ...volume.DriverConfig,
          Options: escapeValues(volume.DriverConfig.Options),
        },
      },
    })),
  };
}
