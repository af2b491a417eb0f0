import { posix } from 'node:path';
import loadYAML from '../../../model/encoding/load-yaml.cjs';
import type { ContainerSpec } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import type { Options } from './options.js';

const defaultFile = /^(?:\/etc\/traefik|\/root\/\.config)?\/traefik\.(?:ya?ml|toml)$/;

/** As Traefik does, takes the first of file, arguments and variables that there is. Undefined: a file that is not a config in YAML. */
export function staticConfigurationOf(view: View, container: ContainerSpec): Options | undefined {
  const flags = flagsOf(container);
  const named = flags.get('configfile');
  const isFile = (path: string) =>
    named === undefined
      ? defaultFile.test(posix.resolve('/', path))
      : posix.resolve('/', path) === posix.resolve('/', named);
  const reference = container.Configs.find(({ File }) => isFile(File?.Name ?? ''));
  if (reference) {
    const config = view.get('Config', reference.ConfigID)?.Spec;
    if (!config || config.Templating || !/\.ya?ml$/.test(reference.File!.Name)) return undefined;
    return optionsOfYAML(Buffer.from(config.Data).toString());
  }
  const others = [
    ...container.Mounts.map(({ Target }) => Target),
    ...container.Secrets.map(({ File }) => File?.Name ?? ''),
  ];
  if (named !== undefined || others.some(isFile)) return undefined;
  // A file there would count instead of the flags, and may have guards that they lack.
  if (container.Mounts.some(({ Target }) => posix.resolve('/', Target) === '/etc/traefik')) return undefined;
  const options = flags.size > 0 ? flags : variablesOf(container);
  // Without a provider it would read no labels: so there is a file in its image or in a mounted folder.
  return [...options.keys()].some((name) => name.startsWith('providers.')) ? options : undefined;
}

function flagsOf({ Command, Args }: ContainerSpec): Options {
  const words = [...Command, ...Args].flatMap((word) =>
    word.startsWith('-') ? [word] : word.split(/[\s\\]+(?=--)/).map((part) => part.trim()),
  );
  const flags = new Map<string, string>();
  words.forEach((word, at) => {
    const [, name, value] = /^--([^=\s]+)(?:[= ](.*))?$/s.exec(word) ?? [];
    if (name === undefined) return;
    const next = words[at + 1];
    const given = (value ?? (next === undefined || next.startsWith('-') ? 'true' : next)).replace(
      /^(["'])(.*)\1$/s,
      '$2',
    );
    const before = flags.get(name.toLowerCase());
    const isList = /\.(?:middlewares|sans|trustedips)$/i.test(name);
    flags.set(name.toLowerCase(), isList && before !== undefined ? `${before},${given}` : given);
  });
  return flags;
}

function variablesOf({ Env }: ContainerSpec): Options {
  const variables = new Map<string, string>();
  for (const entry of Env) {
    const [, name, value = ''] = /^TRAEFIK_(\w[\w-]*)=(.*)$/s.exec(entry) ?? [];
    if (name)
      variables.set(
        name
          .toLowerCase()
          .replace(/_(\d+)(?=_|$)/g, '[$1]')
          .replaceAll('_', '.'),
        value,
      );
  }
  return variables;
}

function optionsOfYAML(text: string): Options | undefined {
  const options = new Map<string, string>();
  const add = (name: string, value: unknown): void => {
    if (Array.isArray(value)) for (const [at, entry] of value.entries()) add(`${name}[${at}]`, entry);
    else if (value !== null && typeof value !== 'object') options.set(name, String(value));
    else if (Object.keys(value ?? {}).length === 0) options.set(name, 'true');
    else for (const [key, entry] of Object.entries(value!)) add(`${name}${name && '.'}${key.toLowerCase()}`, entry);
  };
  try {
    add('', loadYAML().parse(text, { merge: true, logLevel: 'error' }));
    return options;
  } catch {
    return undefined;
  }
}
