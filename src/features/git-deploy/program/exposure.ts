import { inspect, isDeepStrictEqual } from 'node:util';
import { errorAt } from '../../../compose/document.js';
import { withInherited } from '../../../compose/environment.js';
import { objectName } from '../../../compose/names.js';
import { type Project, resolveProjectPath } from '../../../compose/project.js';
import { maskedLabel, maskedVolumeLabel } from '../../../model/access/masked-settings.js';
import type { ServiceSpec } from '../../../model/api-types.js';
import { messageOf } from '../../../model/errors.js';
import { stackServiceName } from '../../../model/service/stack-service-name.js';
import { type RepositoryFiles, standInPrefix } from './repository-files.js';

// Keeps the values that SOPS had encrypted from viewers. The project is loaded twice, once with a stand-in for each of those values. Whatever differs
// comes from one of them, by whichever way: it is masked, or the commit is refused.

const advice =
  'If it is confidential, pass it as an environment variable or a secret instead. Otherwise write the value in the Compose file, unencrypted';

/** Routes, certificates and the status show what these labels configure, except for commands, headers, passwords and Traefik's plugins. */
const appliedLabel =
  /^(?:shoal\.(?!(?:post-start|pre-stop|.*\.command|.*-headers)$)|traefik\.(?!\w+\.middlewares\.[^.]+\.(?:headers|basicauth|digestauth|plugin)\.))/i;

/** The keys of a Compose file, joined by line feeds, that viewers can be kept from. Each with its name in `shoal.masked`, if they could read it at all. */
const maskableKeys: readonly (readonly [keys: RegExp, name: string])[] = [
  [/^services\n.*\n(?:environment|labels|deploy\nlabels|logging\noptions)\n([^,\n]+)$/, '$1'],
  [/^volumes\n.*\n(?:driver_opts|labels)\n([^,\n]+)$/, '$1'],
  [/^services\n.*\n(?:command|entrypoint)$/, 'command'],
  [/^services\n.*\nhealthcheck\ntest$/, 'healthcheck'],
  [/^services\n.*\npost_start$/, 'shoal.post-start'],
  [/^services\n.*\npre_stop$/, 'shoal.pre-stop'],
  [/^services\n.*\nbuild\nargs\n.*$/, ''],
  [/^.*\n.*\nx-[\s\S]*/, ''],
  [/^(?:secrets|configs)\n.*\ncontent$/, ''],
];

interface Difference {
  keys: string[];
  standIn: unknown;
}

/** The settings of a project that come from decrypted values. */
export class DecryptedSettings {
  /** The names to mask, by the names of services and volumes in the cluster. */
  readonly #masked = { services: new Map<string, string[]>(), volumes: new Map<string, string[]>() };

  /** Throws if viewers could read one. `blind`: the same project, loaded with stand-ins. */
  constructor(stack: string, project: Project, blind: Project) {
    const readable: Difference[] = [];
    for (const difference of differencesOf(sectionsOf(project), sectionsOf(blind), [])) {
      const [section, key = ''] = difference.keys;
      const name = maskedNameOf(difference.keys);
      if (name === undefined) readable.push(difference);
      else if (section === 'volumes')
        this.#masked.volumes.getOrInsert(objectName(stack, key, project.volumes.get(key)!), []).push(name);
      else if (name !== '') this.#masked.services.getOrInsert(stackServiceName(stack, key), []).push(name);
    }
    if (readable.length === 0) return;
    const message = `viewers could read a decrypted value in ${readable.map(describe).join(', ')}. ${advice}`;
    throw errorAt(project.documents, readable[0]!.keys, message);
  }

  /** Lists them in labels of the container and its volumes. */
  mask({ Name, TaskTemplate }: ServiceSpec): void {
    const container = TaskTemplate!.ContainerSpec!;
    const names = (this.#masked.services.get(Name!) ?? []).toSorted();
    for (const { Source = '', VolumeOptions: volume } of container.Mounts ?? []) {
      const ofVolume = this.#masked.volumes.get(Source) ?? [];
      if (volume) addToList(volume, maskedVolumeLabel.name, ofVolume);
      names.push(...ofVolume);
    }
    addToList(container, maskedLabel.name, names);
  }
}

const sectionsOf = ({ services, networks, volumes, secrets, configs }: Project) => ({
  services,
  networks,
  volumes,
  secrets,
  configs,
});

const entriesOf = (value: object): Map<string, unknown> =>
  value instanceof Map ? value : new Map(Object.entries(value));

/** A list differs as a whole, and so does a mapping whose keys differ. */
function* differencesOf(real: unknown, standIn: unknown, keys: string[]): Generator<Difference> {
  if (isDeepStrictEqual(real, standIn)) return;
  const [ours, theirs] = [real, standIn].map((one) =>
    typeof one === 'object' && one !== null && !Array.isArray(one) ? entriesOf(one) : undefined,
  );
  if (!ours || !theirs || new Set(ours.keys()).symmetricDifference(theirs).size > 0) yield { keys, standIn };
  else for (const [key, part] of ours) yield* differencesOf(part, theirs.get(key), [...keys, key]);
}

/** Undefined if the setting cannot be masked. */
function maskedNameOf(keys: readonly string[]): string | undefined {
  if (keys.at(-2) === 'labels' && appliedLabel.test(keys.at(-1)!)) return undefined;
  const path = keys.join('\n');
  const found = maskableKeys.find(([pattern]) => pattern.test(path));
  return found && path.replace(...found);
}

function describe({ keys, standIn }: Difference): string {
  const variables = new Set(inspect(standIn, { depth: null }).match(new RegExp(`(?<=${standInPrefix})\\w+`, 'g')));
  return `${keys.join('.')}${variables.size > 0 ? ` (${[...variables].join(', ')})` : ''}`;
}

function addToList(object: { Labels?: Record<string, string> | null }, label: string, names: readonly string[]): void {
  if (names.length === 0) return;
  const listed = new Set([...(object.Labels?.[label]?.split(',') ?? []), ...names]);
  object.Labels = { ...object.Labels, [label]: [...listed].join() };
}

/** For a project that loads only with its real values: one of them is a number, a path or the like, which cannot be masked. */
export const standInError = (cause: unknown): Error =>
  new Error(
    `viewers could read a decrypted value in a setting that cannot be masked. ${advice}. Without the value: ${messageOf(cause)}`,
  );

/** BuildKit prints the arguments of a build in its steps. */
export function decryptedBuildArguments(project: Project, blind: Project): string[] {
  const argumentsOf = ({ services, environment }: Project, key: string) =>
    withInherited(services.get(key)?.build?.args ?? new Map(), environment);
  return [...project.services.keys()].flatMap((key) =>
    [...argumentsOf(project, key)].flatMap(([name, value]) =>
      value && value !== argumentsOf(blind, key).get(name) ? value : [],
    ),
  );
}

export function refuseDecryptedConfigs(project: Project, { decryptedPaths }: RepositoryFiles): void {
  for (const [name, { file }] of project.configs)
    if (file && decryptedPaths.has(resolveProjectPath(file, project)))
      throw new Error(
        `configs.${name}: ${file} is encrypted, but the API shows the content of configs. List it in secrets`,
      );
}
