import { type KeyPair, readKeyPair } from '../../../../model/certificates/key-pair.js';
import { messageOf, ShoalError } from '../../../../model/errors.js';
import { dockerFunctions, Template } from '../../../../template/index.js';
import { readPasswordFile } from '../../routes/password-lines.js';
import { configurationText, isConfigurationFile, optionsOfFile } from '../file-options.js';
import type { Options } from '../options.js';
import { sprigFunctions } from '../sprig.js';
import { commandOptionsOf, configFileOf } from '../static-configuration.js';
import type { ContainerFiles } from './container-files.js';

export interface DynamicConfiguration {
  /** Without certificates and keys. */
  options: Map<string, string>;
  /** Each as "<path>: <reason>". */
  unread: string[];
  certificates: { pair: KeyPair; isDefault: boolean }[];
  unusableCertificates: string[];
}

const files_max = 200;
/** The options are part of the cluster object, which is replicated as a whole. */
const options_chars_max = 512 * 1024;
const certificateOption = /^tls\.(?:certificates\[\d+\]|stores\.default\.defaultcertificate)\./;
const definitionName = /^(?:http|tcp|udp|tls)\.[^.]+\.[^.]+/;

/** As Traefik does, takes the first of file, arguments and variables that there is. A string says why that is not known. */
export async function readStaticConfiguration(files: ContainerFiles): Promise<Options | string> {
  const { variables, copy } = files;
  const named = configFileOf(copy.command);
  const directories = [
    '/etc/traefik',
    variables.get('XDG_CONFIG_HOME') ?? '',
    `${variables.get('HOME') ?? '/root'}/.config`,
    '.',
  ];
  const usual = directories.flatMap((one) => ['toml', 'yaml', 'yml'].map((ending) => `${one}/traefik.${ending}`));
  let failure: string | undefined;
  for (const path of named === undefined ? usual : [named, ...usual]) {
    let content: Buffer | undefined;
    try {
      content = await files.readIfExists(path);
      if (content) return optionsOfStaticFile(path, content);
    } catch (thrown) {
      const reason = files.describeFailure(thrown, path);
      if (content || path === named) return reason;
      failure ??= reason;
    }
  }
  if (named !== undefined) return `${named} was not found`;
  return failure ?? commandOptionsOf(copy.command) ?? 'no file was found, and no argument or variable names a provider';
}

function optionsOfStaticFile(path: string, content: Buffer): Options {
  const options = optionsOfFile(path, configurationText(content));
  if ([...options.keys()].some((name) => /^(?:providers|entrypoints)\./.test(name))) return options;
  throw new ShoalError(
    'invalid-argument',
    'it has neither providers nor entry points, so it is not a static configuration',
  );
}

/** Reads the files of the file provider. Of several definitions of a name the first counts, as in Traefik. */
export async function readDynamicConfiguration(
  files: ContainerFiles,
  settings: Options,
): Promise<DynamicConfiguration> {
  const result: DynamicConfiguration = { options: new Map(), unread: [], certificates: [], unusableCertificates: [] };
  const definedIn = new Map<string, string>();
  // An unread file may define these names, and a later, weaker definition must not take the place of that.
  const unreadWords = new Set<string>();
  const checkSpelling = spellingCheck(result.options);
  let size_chars = 0;
  for (const path of await dynamicPaths(files, settings, result.unread)) {
    let options: Options;
    let text = '';
    try {
      text = configurationText(await files.read(path));
      options = optionsOfFile(path, renderDynamicFile(text, files.variables), checkSpelling);
      for (const [name, value] of options) size_chars += name.length + value.length;
      if (size_chars > options_chars_max)
        throw new ShoalError('invalid-argument', `the options of all files may have ${options_chars_max / 1024} KiB`);
    } catch (thrown) {
      result.unread.push(files.describeFailure(thrown, path));
      for (const word of text.toLowerCase().split(/[^\w-]+/)) unreadWords.add(word);
      continue;
    }
    await addCertificates(files, options, result);
    for (const [name, value] of options) {
      const [definition] = definitionName.exec(name) ?? [];
      if (!definition || certificateOption.test(name) || (definedIn.get(definition) ?? path) !== path) continue;
      if (!definition.startsWith('http.routers.') && unreadWords.has(definition.split('.')[2]!)) continue;
      definedIn.set(definition, path);
      // Plug-ins and client certificates are not supported, so their credentials are not needed.
      const isCredential = name.startsWith(`${definition}.plugin.`) || value.includes('PRIVATE KEY-----');
      result.options.set(name, isCredential ? 'omitted' : value);
    }
  }
  result.certificates.sort((a, b) => Date.parse(b.pair.NotAfter) - Date.parse(a.pair.NotAfter));
  return result;
}

/** Traefik tells `Auth` from `auth`, and Shoal does not. So the second file is not read, and the first definition is removed from `options`. */
function spellingCheck(options: Map<string, string>): (name: string, written: string) => void {
  const spellings = new Map<string, string>();
  return (name, written) => {
    if (definitionName.exec(name)?.[0] !== name || certificateOption.test(name)) return;
    const first = spellings.getOrInsertComputed(name, () => written);
    if (first === written) return;
    if (!name.startsWith('http.routers.'))
      for (const key of options.keys()) if (key.startsWith(`${name}.`)) options.delete(key);
    throw new ShoalError(
      'invalid-argument',
      `its name ${written} differs only in case from ${first} in another file; rename one`,
    );
  };
}

/** A dynamic file is a Go template, comments included, with Go's `split` instead of Sprig's. Throws `TemplateError`. */
function renderDynamicFile(text: string, variables: ReadonlyMap<string, string>): string {
  if (!text.includes('{{')) return text;
  const env = (name: unknown) => variables.get(String(name)) ?? '';
  return new Template(text, { ...sprigFunctions, split: dockerFunctions.split!, env }).run(false);
}

async function dynamicPaths(files: ContainerFiles, settings: Options, unread: string[]): Promise<string[]> {
  const [directory, filename] = ['directory', 'filename'].map((name) => settings.get(`providers.file.${name}`));
  if (!directory) return filename ? [filename] : [];
  try {
    const paths = (await files.list(directory)).filter(isConfigurationFile);
    if (paths.length <= files_max) return paths;
    unread.push(`${directory}: it has more than ${files_max} files`);
  } catch (thrown) {
    unread.push(files.describeFailure(thrown, directory));
  }
  return [];
}

async function addCertificates(files: ContainerFiles, options: Options, result: DynamicConfiguration): Promise<void> {
  for (const prefix of new Set([...options.keys()].flatMap((name) => certificateOption.exec(name) ?? []))) {
    const values = ['certfile', 'keyfile'].map((name) => options.get(prefix + name) ?? '');
    // Each is a path, or the content itself.
    const paths = values.filter((value) => /^.{1,255}$/.test(value) && !value.includes('-----'));
    try {
      const parts: Buffer[] = [];
      for (const value of new Set(values))
        parts.push(paths.includes(value) ? await files.read(value) : Buffer.from(value), Buffer.from('\n'));
      result.certificates.push({ pair: readKeyPair(Buffer.concat(parts)), isDefault: prefix.startsWith('tls.stores') });
    } catch (thrown) {
      result.unusableCertificates.push(`a certificate is not imported: ${files.describeFailure(thrown, ...paths)}`);
    }
  }
}

/** The htpasswd lines of the files that middlewares name. Nothing else of a file is kept, since any stack's labels can name any path. */
export async function readUsersFiles(
  files: ContainerFiles,
  definitions: readonly Options[],
  previous: Readonly<Record<string, string>>,
  warnings: string[],
): Promise<Record<string, string>> {
  const named = definitions.flatMap((options) =>
    [...options].filter(([name]) => name.endsWith('.basicauth.usersfile')),
  );
  const users = new Map<string, string>();
  for (const path of [...new Set(named.map(([, value]) => value))].filter(Boolean).slice(0, files_max)) {
    try {
      const lines = readPasswordFile(await files.read(path));
      if ('problem' in lines) throw new ShoalError('invalid-argument', lines.problem);
      users.set(path, lines.users.join('\n'));
    } catch (thrown) {
      // A label that names some other given file must not make the command fail.
      const why = Object.hasOwn(previous, path) ? files.describeFailure(thrown, path) : `${path}: ${messageOf(thrown)}`;
      warnings.push(`a usersFile was not read: ${why}`);
    }
  }
  return Object.fromEntries(users);
}
