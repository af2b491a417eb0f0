import { isAbsolute } from 'node:path';
import type { PortConfig } from '../model/api-types.js';
import { bindRecursions } from '../model/service/bind-recursions.js';
import { parseHostIP, parsePublish } from '../model/service/port-syntax.js';
import { parseBytes } from '../model/units.js';
import { parseUnsignedInteger } from '../model/unsigned-integer.js';
import { ComposeError } from './errors.js';
import { bytes } from './schema-deploy.js';
import {
  array,
  boolean,
  type FieldPath,
  fileMode,
  integer,
  invalid,
  keyValues,
  object,
  shortOrLong,
  string,
  stringOrList,
  stringOrNumber,
  transform,
  type Validator,
  wordOf,
} from './validators.js';

// Ports and mounts, each in short and long syntax.

/** Parses short port syntax: `80:8000`, `7000-7002:7100-7102/udp`, `8000-8002:80`, `127.0.0.1:5432:5432`. */
function shortPorts(line: string, { diagnostics }: FieldPath): PortConfig[] {
  const match = /^(?:(?:(.*):)?([\d-]*):)?(\d[\d-]*)(?:\/([a-z]*))?$/i.exec(line);
  if (match === null) throw new ComposeError("Does not match format 'ports'");
  const [, address = '', published = '', target = '', protocol = ''] = match;
  const host = address.includes(':') && !address.startsWith('[') ? `[${address}]` : address;
  const parsed = parsePublish(`${host === '' ? '' : `${host}:`}${published}:${target}/${protocol || 'tcp'}`);
  diagnostics.countPorts?.(parsed.length);
  return parsed;
}

const longPort: Validator<PortConfig[]> = (value, fieldPath) => {
  const port = object({
    mode: string,
    target: integer,
    published: stringOrNumber,
    protocol: string,
    host_ip: transform(string, (address) => (address === '' ? undefined : parseHostIP(address))),
    name: string, // documentation only
    app_protocol: string, // a hint for other tools
  })(value, fieldPath);
  const { published: range = '0', target = 0, host_ip: address } = port;
  const [published = ''] = (range || '0').split('-');
  if (range !== published && range !== '') {
    const text = 'only the first port of a published range is used, on all nodes';
    fieldPath.diagnostics.note(text, fieldPath.child('published'));
  }
  if (parseUnsignedInteger(published, 99_999) === undefined)
    throw invalid(fieldPath.child('published'), 'must be a integer');
  if (target < 1) throw invalid(fieldPath, 'target is required');
  return [
    {
      ...(port.protocol === undefined ? {} : { Protocol: port.protocol.toLowerCase() }),
      TargetPort: target,
      PublishedPort: Number(published),
      ...(port.mode === undefined ? {} : { PublishMode: port.mode }),
      ...(address === undefined ? {} : { HostIPs: [address] }),
    },
  ];
};

export const ports: Validator<PortConfig[]> = (value, fieldPath) =>
  array(shortOrLong(transform(stringOrNumber, shortPorts), longPort))(value, fieldPath).flat();

export interface ComposeMount {
  type?: string | undefined;
  source?: string | undefined;
  /** The source was relative to an included or extended file. */
  wasRelative?: boolean;
  target?: string | undefined;
  read_only?: boolean | undefined;
  consistency?: string | undefined;
  bind?: {
    propagation?: string | undefined;
    create_host_path?: boolean | undefined;
    recursive?: string | undefined;
    selinux?: string | undefined;
  };
  volume?: { nocopy?: boolean | undefined; subpath?: string | undefined; labels?: Map<string, string> | undefined };
  image?: { subpath?: string | undefined };
  /** `options`: the others of mount(8). */
  tmpfs?: { size?: number | undefined; mode?: number | undefined; options?: string[] } | undefined;
}

const propagations = ['rprivate', 'private', 'rshared', 'shared', 'rslave', 'slave'];
const consistencies = ['consistent', 'cached', 'delegated'];
const selinuxOptions = ['z', 'Z'];
const selinux: Validator<string> = (value, fieldPath) => {
  const option = string(value, fieldPath);
  if (!selinuxOptions.includes(option)) throw invalid(fieldPath, 'must be z (shared) or Z (private)');
  return option;
};

const recursive = wordOf(Object.keys(bindRecursions));

/** Parses short volume syntax: `/target`, `source:/target` or `source:/target:options`. */
function shortMount(line: string, fieldPath: FieldPath): ComposeMount {
  if (line === '') throw new ComposeError('invalid empty volume spec');
  // Only on Windows, as from `$PWD/conf:/conf`. `c:/data:ro` is a volume.
  const hasDrive = /^[a-z]:[^:]*:\//i.test(line) && isAbsolute(line);
  const [source = '', target, options = '', ...more] = line.split(hasDrive ? /(?<!^.):/ : ':');
  if (/^[a-z]$/i.test(source) && (target?.startsWith('\\') || options.startsWith('/')))
    throw new ComposeError(
      `invalid volume specification: ${line}: the nodes run Linux; use one of their paths, or a volume`,
    );
  if (more.length > 0 || (target !== undefined && (source === '' || target === ''))) {
    throw new ComposeError(`invalid volume specification: ${line}`);
  }
  if (target === undefined) return { type: 'volume', target: source };
  const isPath = hasDrive || /^[./~]/.test(source);
  const mount: ComposeMount = { type: isPath ? 'bind' : 'volume', source, target };
  for (const option of options.split(',')) {
    if (option === 'ro') mount.read_only = true;
    else if (option === 'rw') mount.read_only = false;
    else if (option === 'nocopy') mount.volume = { nocopy: true };
    else if (propagations.includes(option)) mount.bind = { ...mount.bind, propagation: option };
    else if (consistencies.includes(option)) mount.consistency = option;
    else if (selinuxOptions.includes(option)) {
      // The folders of volumes have a label that containers may use.
      if (isPath) mount.bind = { ...mount.bind, selinux: option };
    } else if (option !== '') {
      const known = ['ro', 'rw', 'nocopy', ...selinuxOptions, ...propagations, ...consistencies];
      fieldPath.diagnostics.note(`the unknown option ${option} has no effect; use ${known.join(', ')}`, fieldPath);
    }
  }
  return mount;
}

/** Compose ignores the options for other types of mounts. */
function withOwnOptions(mount: ComposeMount, fieldPath: FieldPath): ComposeMount {
  const own = { ...mount };
  for (const type of ['bind', 'volume', 'tmpfs', 'image'] as const) {
    if (own[type] === undefined || type === own.type) continue;
    fieldPath.diagnostics.note(`${type} options have no effect on a mount of type ${own.type}`, fieldPath);
    delete own[type];
  }
  return own;
}

const longMount: Validator<ComposeMount> = object(
  {
    type: string,
    source: string,
    target: string,
    read_only: boolean,
    consistency: string,
    bind: object({ propagation: string, create_host_path: boolean, recursive, selinux }),
    volume: object({ nocopy: boolean, subpath: string, labels: keyValues() }),
    image: object({ subpath: string }),
    tmpfs: object({ size: bytes, mode: fileMode }),
    cluster: object({}),
  },
  { required: ['type'] },
);

export const mounts: Validator<ComposeMount[]> = array(
  transform(shortOrLong(transform(string, shortMount), longMount), withOwnOptions),
);

/** One or more paths with options of mount(8): `/run:size=64m,mode=1777`. */
export const tmpfsMounts: Validator<ComposeMount[]> = transform(stringOrList, (lines) =>
  lines.map((line): ComposeMount => {
    const colon = line.indexOf(':');
    const mount: ComposeMount = { type: 'tmpfs', target: colon < 0 ? line : line.slice(0, colon) };
    const options: string[] = [];
    for (const option of colon < 0 ? [] : line.slice(colon + 1).split(',')) {
      const [name = '', value = ''] = option.split('=');
      if (name === 'size' && !value.endsWith('%')) mount.tmpfs = { ...mount.tmpfs, size: parseBytes(value) };
      else if (name === 'mode' && /^[0-7]{1,5}$/.test(value))
        mount.tmpfs = { ...mount.tmpfs, mode: Number.parseInt(value, 8) };
      else if (name === 'ro') mount.read_only = true;
      else if (name === 'rw') delete mount.read_only;
      else if (name !== '') options.push(option);
    }
    return options.length > 0 ? { ...mount, tmpfs: { ...mount.tmpfs, options } } : mount;
  }),
);
