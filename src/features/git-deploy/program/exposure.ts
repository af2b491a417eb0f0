import { type Project, resolveProjectPath } from '../../../compose/project.js';
import { concealServiceSpec } from '../../../model/access/conceal.js';
import { maskedLabel, maskedVolumeLabel } from '../../../model/access/masked-settings.js';
import type { DeployRequest, ServiceSpec } from '../../../model/api-types.js';
import { parseJSON, stringifyJSON } from '../../../model/encoding/exact-json.js';
import { fromJSON, toJSON } from '../../../model/encoding/message-json.js';
import { splitPair } from '../../../model/text.js';
import type { ServiceSpec as StoredSpec } from '../../../model/types.js';
import { type DecryptedValues, isConfidential } from './decrypted-values.js';
import type { RepositoryFiles } from './repository-files.js';

// Keeps the values that SOPS had encrypted from viewers.

type Settings = Readonly<Record<string, string | undefined>> | null | undefined;

/** A viewer's status is worked out from them. They hold names and paths, which often contain a decrypted word such as `postgres`. */
const structuralLabels =
  /^(?:com\.docker\.|shoal\.(?:depends-on|project\.|volume\.(?:backup\.covers|directories|unpinned)))/;
/** These run as processes. */
const commands = /^(?:command|healthcheck|shoal\.(?:post-start|pre-stop|.*\.command))$/;
/** Routes, certificates and the status show what these labels configure, except for headers, passwords and Traefik's plugins. */
const appliedLabels =
  /^(?:shoal\.(?!.*-headers$)|traefik\.(?!\w+\.middlewares\.[^.]+\.(?:headers|basicauth|digestauth|plugin)\.))/i;

/** Lists the settings with decrypted values in labels of the container and its volumes. */
export function maskDecryptedSettings({ Labels, TaskTemplate }: ServiceSpec, decrypted: DecryptedValues): void {
  const decryptedAmong = (settings: readonly (readonly [string, (string | undefined)?])[]) =>
    settings.flatMap(([name, value = '']) =>
      decrypted.isDecrypted(name, value) && !structuralLabels.test(name) ? name : [],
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

/** A setting's name, and one of its texts. */
type Text = [name: string, text: string];

/** A decrypted value in a setting. */
interface Finding {
  value: string;
  variable: string;
  setting: string;
}

/**
 * Throws if viewers could read a confidential value, and returns warnings about the other decrypted values that masking does not hide. It searches what a
 * viewer gets, so that no setting is forgotten.
 */
export function checkExposure(request: DeployRequest, decrypted: DecryptedValues): string[] {
  if (decrypted.secrets.size === 0) return [];
  const { Services = [], Networks = [], Secrets = [], Configs = [] } = request;
  const advice = 'pass it as an environment variable or a secret instead';
  const search = (texts: readonly Text[]): Finding[] =>
    texts.flatMap(([name, text]) =>
      decrypted
        .revealedBy(text)
        .map(([value, variable]) => ({ value, variable, setting: name === text ? 'the name of a label' : name })),
    );
  const objects = [
    ...Services.map(({ Spec }) => textsOfService(fromJSON('ServiceSpec', parseJSON(stringifyJSON(Spec))))), // as the daemon receives it
    ...[...Networks, ...Secrets, ...Configs].map((spec) => ({
      name: spec.Name!,
      readable: textsIn({ ...spec, Data: undefined }),
      executed: [],
    })),
  ].map(({ name, readable, executed }) => ({ name, readable: search(readable), executed: search(executed) }));
  const [refused] = objects.flatMap(({ name, readable }) =>
    describe(
      name,
      readable.filter(({ variable, value }) => isConfidential(variable, value)),
    ),
  );
  if (refused)
    throw new Error(
      `viewers could read ${refused}. If it is confidential, ${advice}. Otherwise write the value in the Compose file`,
    );
  return objects
    .flatMap(({ name, readable, executed }) => [
      ...describe(name, readable).map((text) => `viewers can read ${text}`),
      ...describe(name, executed).map((text) => `the node's process list shows ${text}`),
    ])
    .map((text) => `${text}. If it is confidential, ${advice}`);
}

function describe(object: string, found: readonly Finding[]): string[] {
  const list = (key: 'variable' | 'setting') => [...new Set(found.flatMap((one) => one[key] || []))].join(', ');
  const source = list('variable') && ` (${list('variable')})`;
  return found.length > 0 ? [`a decrypted value${source} in these settings of ${object}: ${list('setting')}`] : [];
}

/** `readable`: by viewers. `executed`: as arguments of processes. */
function textsOfService(spec: StoredSpec): { name: string; readable: Text[]; executed: Text[] } {
  const { Command, Args, Healthcheck, Labels } = spec.TaskTemplate!.ContainerSpec!;
  const masked = textsIn({ command: [Command, Args], healthcheck: Healthcheck?.Test, labels: [spec.Labels, Labels] });
  const applied = masked.filter(([name]) => appliedLabels.test(name) && !commands.test(name));
  return {
    name: spec.Name,
    readable: [...textsIn(toJSON('ServiceSpec', concealServiceSpec(spec)!)), ...applied],
    executed: masked.filter(([name]) => commands.test(name)),
  };
}

/** Each with the name of its field. Names count too, since that of a label can have a variable. */
function textsIn(value: unknown, name = ''): Text[] {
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
