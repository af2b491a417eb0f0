import { type Project, resolveProjectPath } from '../../../compose/project.js';
import { maskedLabel, maskedVolumeLabel } from '../../../model/access/masked-settings.js';
import type { ServiceSpec } from '../../../model/api-types.js';
import { splitPair } from '../../../model/text.js';
import type { RepositoryFiles } from './repository-files.js';

// Keeps the values that SOPS had encrypted from viewers.

type Settings = Readonly<Record<string, string | undefined>> | null | undefined;

/** A viewer's status is worked out from them. They hold names and paths, which often contain a decrypted word such as `postgres`. */
const structuralLabels =
  /^(?:com\.docker\.|shoal\.(?:depends-on|project\.|volume\.(?:backup\.covers|directories|unpinned)))/;

/** Where a setting shows although the service has it masked. */
const unmaskedPlaces: readonly [names: RegExp, place: string][] = [
  [/^(?:command|healthcheck|shoal\.(?:post-start|pre-stop))$/, "the node's process list"],
  [/^(?:shoal\.http\.(?:routes\.[^.]+\.)?(?:host|path)|traefik\.http\.routers\.[^.]+\.rule)$/i, 'the list of routes'],
  [/^shoal\.volume\.backup\.repository$/, 'the status of backups'],
];

/** Lists the settings with decrypted values in labels of the container and its volumes. Returns warnings about those that show elsewhere. */
export function maskDecryptedSettings({ Name, Labels, TaskTemplate }: ServiceSpec, files: RepositoryFiles): string[] {
  const decryptedAmong = (settings: readonly (readonly [string, string?])[]) =>
    settings.flatMap(([name, value = '']) =>
      files.isDecrypted(name, value) && !structuralLabels.test(name) ? name : [],
    );
  const decryptedIn = (...maps: Settings[]) => decryptedAmong(maps.flatMap((map) => Object.entries(map ?? {})));
  const container = TaskTemplate!.ContainerSpec!;
  const names = decryptedIn(Labels, container.Labels, TaskTemplate!.LogDriver?.Options, {
    command: [container.Command, container.Args].flat().join(' '),
    healthcheck: container.Healthcheck?.Test?.join(' '),
  });
  const warnings = unmaskedPlaces.flatMap(([pattern, place]) =>
    [...new Set(names)]
      .filter((name) => pattern.test(name))
      .map((name) => `${name} of ${Name} contains a decrypted value, which ${place} shows`),
  );
  for (const { VolumeOptions: volume } of container.Mounts ?? []) {
    const ofVolume = decryptedIn(volume?.Labels, volume?.DriverConfig?.Options);
    if (volume) addToList(volume, maskedVolumeLabel.name, ofVolume);
    names.push(...ofVolume);
  }
  addToList(container, maskedLabel.name, [...decryptedAmong((container.Env ?? []).map(splitPair)), ...names]);
  return warnings;
}

function addToList(object: { Labels?: Record<string, string> | null }, label: string, names: readonly string[]): void {
  if (names.length === 0) return;
  const listed = new Set([...(object.Labels?.[label]?.split(',') ?? []), ...names]);
  object.Labels = { ...object.Labels, [label]: [...listed].join() };
}

export function refuseDecryptedConfigs(project: Project, { decryptedPaths }: RepositoryFiles): void {
  for (const [name, { file }] of project.configs)
    if (file && decryptedPaths.has(resolveProjectPath(file, project)))
      throw new Error(
        `configs.${name}: ${file} is encrypted, but the API shows the content of configs. List it in secrets`,
      );
}
