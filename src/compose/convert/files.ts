import type { ServiceSpec } from '../../model/api-types.js';
import { errorAt, errorIn, unsetHint } from '../document.js';
import { readReferencedFile } from '../environment.js';
import { ComposeError } from '../errors.js';
import { variableOf } from '../interpolate.js';
import { isExternal, objectName, stackLabels } from '../names.js';
import { noteDifference, type Project, resolveProjectPath } from '../project.js';
import type { ComposeFileReference, ComposeService } from '../schema-service.js';
import type { Surroundings } from '../surroundings.js';

export type FileKind = 'secret' | 'config';

/** Body of POST /secrets/create and /configs/create. */
export interface FileSpec {
  Name: string;
  Labels: Record<string, string>;
  Data?: string;
  Templating?: { Name: string };
}

const readableByAll = 0o444;

/** Without the secrets that only builds use: the cluster has no use for them. `selected`: the project with all its builds. */
export function withoutBuildSecrets(project: Project, selected: Project): Project {
  const services = [...selected.services.values()];
  const ofBuilds = new Set(services.flatMap(({ build }) => build?.secrets ?? []).map(({ source }) => source));
  const containers = services.flatMap((service) => [service, ...(service.pre_start ?? [])]);
  const ofServices = new Set(containers.flatMap(({ secrets = [] }) => secrets).map(({ source }) => source));
  const isStored = ([key]: readonly [string, unknown]) => ofServices.has(key) || !ofBuilds.has(key);
  return { ...project, secrets: new Map([...project.secrets].filter(isStored)) };
}

/** Reads the files of the secrets or configs that the stack creates. */
export async function convertFiles(
  context: Pick<Surroundings, 'readFile'>,
  stack: string,
  project: Project,
  kind: FileKind,
): Promise<[string, FileSpec][]> {
  const found: [string, FileSpec][] = [];
  const used = usedKeys(project, kind);
  for (const [key, declared] of project[`${kind}s`]) {
    if (isExternal(declared)) continue;
    const { driver, template_driver } = declared;
    if (driver) {
      const text = `drivers are not supported; give the ${kind} a file or environment, or create it and write external: true`;
      throw errorIn(project.documents, [`${kind}s`, key, 'driver'], text);
    }
    const content = await readStorableContent(context, project, kind, key).catch((thrown) => {
      // Compose does not look at what no service uses, such as the secrets of other profiles.
      if (!(thrown instanceof ComposeError) || used.has(key)) throw thrown;
      noteDifference(
        project,
        [`${kind}s`, key],
        `this ${kind} is skipped because no service uses it: ${thrown.message}`,
      );
    });
    if (content === undefined) continue;
    const [Name, Labels] = [objectName(stack, key, declared), stackLabels(stack, declared.labels)];
    const spec: FileSpec = { Name, Labels, Data: content.toString('base64') };
    if (template_driver) spec.Templating = { Name: template_driver };
    found.push([key, spec]);
  }
  return found;
}

async function readStorableContent(
  context: Pick<Surroundings, 'readFile'>,
  project: Project,
  kind: FileKind,
  key: string,
): Promise<Buffer> {
  const content = await readDeclaredContent(context, project, `${kind}s`, key);
  if (content.length > 0) return content;
  const text = `is empty, and a cluster cannot store an empty ${kind}: add content, or remove it from the services`;
  throw errorAt(project.documents, [`${kind}s`, key], `${kind}s.${key} ${text}`);
}

function usedKeys({ services }: Project, kind: FileKind): Set<string | undefined> {
  const keysOf = (service: ComposeService) => (service[`${kind}s`] ?? []).map(({ source }) => source);
  return new Set(services.values().flatMap((service) => [...keysOf(service), service.credential_spec?.config]));
}

/** The content is in a file, in the compose file, or in a variable. */
export async function readDeclaredContent(
  context: Pick<Surroundings, 'readFile'>,
  project: Project,
  section: 'secrets' | 'configs',
  key: string,
): Promise<Buffer> {
  const { file, content, environment: variable } = project[section].get(key)!;
  const refuse = (what: string) => errorAt(project.documents, [section, key], `${section}.${key} ${what}`);
  if ([file, content, variable].filter((source) => source !== undefined).length > 1)
    throw refuse('must have only one of file, content and environment');
  if (file) {
    return readReferencedFile(context, resolveProjectPath(file, project)).catch(({ message, cause }) => {
      const remedy =
        cause?.code === 'EISDIR' ? '; declare each of its files, or mount the directory under volumes' : '';
      throw errorAt(project.documents, [section, key, 'file'], `${message}${remedy}`);
    });
  }
  if (content !== undefined) return Buffer.from(content);
  if (!variable) throw refuse('must have a file, content or environment, or be external');
  const value = variableOf(project.environment, variable);
  if (value === undefined) throw refuse(`is the content of a variable${unsetHint([variable])}`);
  return Buffer.from(value);
}

/** Sets the secrets and configs of a service in its specification, with their names in place of IDs. Throws for undeclared ones. */
export function addFileReferences(
  stack: string,
  project: Project,
  [name, service]: readonly [string, ComposeService],
  spec: ServiceSpec,
): void {
  const container = spec.TaskTemplate!.ContainerSpec!;
  const convert = (kind: FileKind, used?: readonly ComposeFileReference[]) =>
    convertFileReferences(stack, project, name, kind, used);
  container.Secrets = convert('secret', service.secrets).map(([id, File]) => ({ File, SecretID: id, SecretName: id }));
  container.Configs = convert('config', service.configs).map(([id, File]) => ({ File, ConfigID: id, ConfigName: id }));
  const source = service.credential_spec?.config;
  if (!source) return;
  // The config is for the runtime, not a file in the container.
  const [id] = convert('config', [{ source }])[0]!;
  container.Configs.push({ Runtime: {}, ConfigID: id, ConfigName: id });
  container.Privileges = { ...container.Privileges, CredentialSpec: { Config: id } };
}

/** The name in the cluster of each, and its file in the container. */
export function convertFileReferences(
  stack: string,
  project: Project,
  name: string,
  kind: FileKind,
  references: readonly ComposeFileReference[] = [],
) {
  const refuse = (what: string) => errorAt(project.documents, ['services', name, `${kind}s`], what);
  const targets = new Set<string>();
  const converted = references.map(({ source, target, uid = '0', gid = '0', mode = readableByAll }) => {
    const declared = project[`${kind}s`].get(source);
    if (declared === undefined) throw refuse(`service ${name}: undefined ${kind} ${JSON.stringify(source)}`);
    const [stored, Name] = [objectName(stack, source, declared), target || source];
    if (targets.has(Name)) throw refuse(`duplicate ${kind} target for ${stored} not allowed`);
    targets.add(Name);
    return [stored, { Name, UID: uid, GID: gid, Mode: mode }] as const;
  });
  return converted.sort(([a], [b]) => (a < b ? -1 : 1));
}
