import { type Project, resolveProjectPath } from '../../../compose/project.js';
import { concealServiceSpec } from '../../../model/access/conceal.js';
import { maskedLabel, maskedVolumeLabel } from '../../../model/access/masked-settings.js';
import type { DeployRequest, ServiceSpec } from '../../../model/api-types.js';
import { parseJSON, stringifyJSON } from '../../../model/encoding/exact-json.js';
import { fromJSON, toJSON } from '../../../model/encoding/message-json.js';
import { splitPair } from '../../../model/text.js';
import type { RepositoryFiles } from './repository-files.js';

// Keeps the values that SOPS had encrypted from viewers.

type Settings = Readonly<Record<string, string | undefined>> | null | undefined;

/** A viewer's status is worked out from them. They hold names and paths, which often contain a decrypted word such as `postgres`. */
const structuralLabels =
  /^(?:com\.docker\.|shoal\.(?:depends-on|project\.|volume\.(?:backup\.covers|directories|unpinned)))/;
/** These run as processes. */
const commands = /^(?:command|healthcheck|shoal\.(?:post-start|pre-stop|.*\.command))$/;
/** Routes, certificates and the status show what these labels configure, except for headers and passwords. */
const appliedLabels = /^(?:shoal|traefik)\.(?!.*(?:headers|basicauth))/i;

/** Lists the settings with decrypted values in labels of the container and its volumes. */
export function maskDecryptedSettings({ Labels, TaskTemplate }: ServiceSpec, files: RepositoryFiles): void {
  const decryptedAmong = (settings: readonly (readonly [string, (string | undefined)?])[]) =>
    settings.flatMap(([name, value = '']) =>
      files.isDecrypted(name, value) && !structuralLabels.test(name) ? name : [],
    );
  const decryptedIn = (...maps: Settings[]) => decryptedAmong(maps.flatMap((map) => Object.entries(map ?? {})));
  const container = TaskTemplate!.ContainerSpec!;
  const names = decryptedIn(Labels, container.Labels, TaskTemplate!.LogDriver?.Options, {
    command: [container.Command, container.Args].flat().join(' '),
    healthcheck: container.Healthcheck?.Test?.join(' '),
  });
  for (const { VolumeOptions: volume } of container.Mounts ?? []) {
    const ofVolume = decryptedIn(volume?.Labels, volume?.DriverConfig?.Options);
    if (volume) addToList(volume, maskedVolumeLabel.name, ofVolume);
    names.push(...ofVolume);
  }
  addToList(container, maskedLabel.name, [...decryptedAmong((container.Env ?? []).map(splitPair)), ...names]);
}

function addToList(object: { Labels?: Record<string, string> | null }, label: string, names: readonly string[]): void {
  if (names.length === 0) return;
  const listed = new Set([...(object.Labels?.[label]?.split(',') ?? []), ...names]);
  object.Labels = { ...object.Labels, [label]: [...listed].join() };
}

/** Warnings about the decrypted values that masking does not hide. It searches what a viewer gets, so that no setting is forgotten. */
export function exposureWarnings(request: DeployRequest, files: RepositoryFiles): string[] {
  if (files.secrets.size === 0) return [];
  const { Services = [], Networks = [], Secrets = [], Configs = [] } = request;
  const exposedIn = (settings: [string, string][]) =>
    settings.flatMap(([name, text]) => (files.reveals(text) ? (name === text ? 'the name of a label' : name) : []));
  const warningOf = (object: string, place: string, names: readonly string[]) =>
    names.length > 0
      ? [
          `${place} a decrypted value in these settings of ${object}: ${[...new Set(names)].join(', ')}. If it is confidential, pass it as a variable or a secret instead`,
        ]
      : [];
  const ofServices = Services.flatMap(({ Spec }) => {
    const spec = fromJSON('ServiceSpec', parseJSON(stringifyJSON(Spec))); // as the daemon receives it
    const { Command, Args, Healthcheck, Labels } = spec.TaskTemplate!.ContainerSpec!;
    const masked = exposedIn(
      textsIn({ command: [Command, Args], healthcheck: Healthcheck?.Test, labels: [spec.Labels, Labels] }),
    );
    const shown = exposedIn(textsIn(toJSON('ServiceSpec', concealServiceSpec(spec)!)));
    const applied = masked.filter((name) => appliedLabels.test(name) && !commands.test(name));
    return [
      ...warningOf(spec.Name, 'viewers can read', [...shown, ...applied]),
      ...warningOf(
        spec.Name,
        "the node's process list shows",
        masked.filter((name) => commands.test(name)),
      ),
    ];
  });
  const ofOthers = [...Networks, ...Secrets, ...Configs].flatMap((spec) =>
    warningOf(spec.Name!, 'viewers can read', exposedIn(textsIn({ ...spec, Data: undefined }))),
  );
  return [...ofServices, ...ofOthers];
}

/** Each with the name of its field. Names count too, since that of a label can have a variable. */
function textsIn(value: unknown, name = ''): [name: string, text: string][] {
  if (typeof value === 'string') return [[name, value]];
  if (Array.isArray(value)) return value.flatMap((item) => textsIn(item, name));
  return Object.entries(value ?? {}).flatMap(([field, part]) => [[field, field], ...textsIn(part, field)]);
}

export function refuseDecryptedConfigs(project: Project, { decryptedPaths }: RepositoryFiles): void {
  for (const [name, { file }] of project.configs)
    if (file && decryptedPaths.has(resolveProjectPath(file, project)))
      throw new Error(
        `configs.${name}: ${file} is encrypted, but the API shows the content of configs. List it in secrets`,
      );
}
