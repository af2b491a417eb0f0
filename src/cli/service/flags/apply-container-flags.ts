import type { ConfigReference, ContainerSpec, SecretReference } from '../../../model/api-types.js';
import { messageOf } from '../../../model/errors.js';
import { mergeCapabilities } from '../../../model/service/capabilities.js';
import { splitWords } from '../../../model/shell-words.js';
import type { FlagValues } from '../../base/command-line/flag.js';
import type { CommandContext } from '../../base/context.js';
import { CliError } from '../../base/errors.js';
import { fillFromEnvironment, readEnvFiles } from './env-file.js';
import { getConfigID, resolveConfigs, resolveSecrets } from './file-references.js';
import * as lists from './list-flags.js';
import { addedItems, removedItems } from './list-flags.js';
import { mergeByKey, mergeEnv, mergeHosts, mergeMap, mergeOrdered, mergeSorted } from './merge.js';
import { mergeMounts } from './mounts.js';
import * as scalars from './scalar-flags.js';

/** Applies the flags of the container to `spec`; fields without flags stay. Empty lists are removed. */
export async function applyContainerFlags(
  context: CommandContext,
  spec: ContainerSpec,
  values: FlagValues,
): Promise<void> {
  applyProcess(spec, values);
  applyHealth(spec, values);
  await applyEnv(context, spec, values);
  applyLists(spec, values);
  applyDns(spec, values);
  applyCapabilities(spec, values);
  await applyFiles(context, spec, values);
}

/** Splits the command line given to a flag. */
export function splitCommandFlag(flag: string, line: string): string[] {
  try {
    return splitWords(line);
  } catch (thrown) {
    throw new CliError(`invalid argument for --${flag}: ${messageOf(thrown)}`);
  }
}

function applyProcess(spec: ContainerSpec, values: FlagValues): void {
  const set = <Key extends keyof ContainerSpec>(key: Key, value: ContainerSpec[Key] | undefined) => {
    if (value !== undefined) spec[key] = value;
  };
  set('Hostname', values.get(scalars.hostname));
  set('Dir', values.get(scalars.workdir));
  set('User', values.get(scalars.user));
  set('TTY', values.get(scalars.tty));
  set('Init', values.get(scalars.init));
  set('ReadOnly', values.get(scalars.readOnly));
  set('StopSignal', values.get(scalars.stopSignal));
  set('StopGracePeriod', values.get(scalars.stopGracePeriod));
  set('Isolation', values.get(scalars.isolation));
  set('OomScoreAdj', values.get(scalars.oomScoreAdj));
  const line = values.get(scalars.entrypoint);
  if (line !== undefined) setList(spec, 'Command', splitCommandFlag('entrypoint', line));
}

const disabledHealthcheck = 'NONE';

function applyHealth(spec: ContainerSpec, values: FlagValues): void {
  const changed = Object.values(scalars.health).some((flag) => values.has(flag));
  if (values.get(scalars.noHealthcheck)) {
    if (changed) throw new CliError('--no-healthcheck conflicts with --health-* options');
    spec.Healthcheck = { Test: [disabledHealthcheck] };
    return;
  }
  if (!changed) return;
  const { cmd, ...numbers } = scalars.health;
  const check = { ...spec.Healthcheck };
  if (check.Test?.[0] === disabledHealthcheck) delete check.Test;
  const line = values.get(cmd);
  if (line !== undefined) {
    if (line === '') delete check.Test;
    else check.Test = ['CMD-SHELL', line];
  }
  spec.Healthcheck = { ...check, ...scalars.fieldsFromFlags(values, numbers) };
}

async function applyEnv(context: CommandContext, spec: ContainerSpec, values: FlagValues): Promise<void> {
  const fromFiles = await readEnvFiles(context, values.get(lists.envFile) ?? []);
  const given = fillFromEnvironment(context, addedItems(values, lists.env));
  setList(spec, 'Env', mergeEnv(spec.Env ?? [], removedItems(values, lists.env), [...fromFiles, ...given]));
}

function applyLists(spec: ContainerSpec, values: FlagValues): void {
  const labels = mergeMap(
    spec.Labels,
    removedItems(values, lists.containerLabel),
    addedItems(values, lists.containerLabel),
  );
  setMap(spec, 'Labels', labels);
  setMap(spec, 'Sysctls', mergeMap(spec.Sysctls, removedItems(values, lists.sysctl), addedItems(values, lists.sysctl)));
  const groupsRemoved = removedItems(values, lists.group);
  const groupsAdded = addedItems(values, lists.group);
  if (groupsRemoved.length + groupsAdded.length > 0) {
    setList(spec, 'Groups', mergeSorted(spec.Groups ?? [], groupsRemoved, groupsAdded));
  }
  setList(
    spec,
    'Hosts',
    mergeHosts(spec.Hosts ?? [], removedItems(values, lists.host), addedItems(values, lists.host)),
  );
  const mountsAdded = addedItems(values, lists.mount);
  if (values.has(lists.mount.create)) setList(spec, 'Mounts', mountsAdded);
  else if (mountsAdded.length + removedItems(values, lists.mount).length > 0) {
    setList(spec, 'Mounts', mergeMounts(spec.Mounts ?? [], removedItems(values, lists.mount), mountsAdded));
  }
  const limits = mergeByKey(
    spec.Ulimits ?? [],
    (limit) => limit.Name ?? '',
    removedItems(values, lists.ulimit),
    addedItems(values, lists.ulimit),
  );
  setList(
    spec,
    'Ulimits',
    limits.sort((a, b) => ((a.Name ?? '') < (b.Name ?? '') ? -1 : 1)),
  );
}

function applyDns(spec: ContainerSpec, values: FlagValues): void {
  const parts = [
    ['Nameservers', lists.dns],
    ['Search', lists.dnsSearch],
    ['Options', lists.dnsOption],
  ] as const;
  for (const [key, option] of parts) {
    const [adds, removes] = [addedItems(values, option), removedItems(values, option)];
    if (adds.length + removes.length === 0) continue;
    const merge = values.has(option.create) ? mergeOrdered : mergeSorted;
    spec.DNSConfig = { ...spec.DNSConfig };
    setList(spec.DNSConfig, key, merge(spec.DNSConfig[key] ?? [], removes, adds));
  }
}

function applyCapabilities(spec: ContainerSpec, values: FlagValues): void {
  const [adds, drops] = [values.get(lists.capAdd) ?? [], values.get(lists.capDrop) ?? []];
  if (adds.length + drops.length === 0) return;
  const merged = mergeCapabilities({ add: spec.CapabilityAdd ?? [], drop: spec.CapabilityDrop ?? [] }, adds, drops);
  setList(spec, 'CapabilityAdd', merged.add);
  setList(spec, 'CapabilityDrop', merged.drop);
}

async function applyFiles(context: CommandContext, spec: ContainerSpec, values: FlagValues): Promise<void> {
  const secrets = await resolveSecrets(context, addedItems(values, lists.secret));
  setList(
    spec,
    'Secrets',
    mergeByKey(spec.Secrets ?? [], secretKey, [], secrets).filter(
      (each) => !removedItems(values, lists.secret).includes(each.SecretName ?? '') || secrets.includes(each),
    ),
  );
  const configs = await resolveConfigs(context, addedItems(values, lists.config));
  const files = mergeByKey(spec.Configs ?? [], configKey, [], configs).filter(
    (each) => !removedItems(values, lists.config).includes(each.ConfigName ?? '') || configs.includes(each),
  );
  const credentials = values.get(scalars.credentialSpec);
  if (credentials === undefined) {
    setList(spec, 'Configs', files);
    return;
  }
  // A credential spec in a config must be listed with the configs, but is not mounted as a file.
  const withoutOld = files.filter((each) => each.Runtime === undefined || each.Runtime === null);
  const isConfig = credentials.kind === 'config';
  const id = isConfig ? await getConfigID(context, credentials.value) : '';
  setList(
    spec,
    'Configs',
    isConfig ? [...withoutOld, { Runtime: {}, ConfigID: id, ConfigName: credentials.value }] : withoutOld,
  );
  spec.Privileges = {
    ...spec.Privileges,
    CredentialSpec: {
      Config: id,
      File: credentials.kind === 'file' ? credentials.value : '',
      Registry: credentials.kind === 'registry' ? credentials.value : '',
    },
  };
}

const secretKey = ({ SecretName, File }: SecretReference) => `${SecretName} ${File?.Name}`;
const configKey = ({ ConfigName, File }: ConfigReference) => `${ConfigName} ${File?.Name}`;

/** Sets a list, or deletes the field when the list is empty. */
export function setList<Holder extends object, Key extends keyof Holder>(
  holder: Holder,
  key: Key,
  items: NonNullable<Holder[Key]> & readonly unknown[],
): void {
  if (items.length > 0) holder[key] = items;
  else delete holder[key];
}

function setMap<Key extends 'Labels' | 'Sysctls'>(spec: ContainerSpec, key: Key, map: Record<string, string>): void {
  if (Object.keys(map).length > 0) spec[key] = map;
  else delete spec[key];
}
