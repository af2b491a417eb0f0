import { isDeepStrictEqual } from 'node:util';
import { objectPath } from '../../../../cli/base/client/client.js';
import { booleanFlag } from '../../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../../cli/base/context.js';
import { CliError } from '../../../../cli/base/errors.js';
import { dryRunQuery } from '../../../../cli/base/output/dry-run.js';
import { type FileKind, readDeclaredContent } from '../../../../compose/convert/files.js';
import type { StackPlan } from '../../../../compose/convert/plan.js';
import { locate } from '../../../../compose/document.js';
import { objectName } from '../../../../compose/names.js';
import type { Project } from '../../../../compose/project.js';
import type { Config, Network, Preview, Secret } from '../../../../model/api-types.js';
import { ShoalError } from '../../../../model/errors.js';
import { stackServiceName } from '../../../../model/service/stack-service-name.js';
import { getStackConfigs, getStackSecrets, getStackServices } from '../apply/stack-objects.js';
import {
  type Binding,
  type Bindings,
  bindingsOfProject,
  declarationOf,
  deployedBindings,
  narrowed,
} from './bindings.js';

export const newReadingFlag = booleanFlag(
  'accept-new-reading',
  'Deploy even if the files now resolve to different volumes, networks or secrets than with docker stack',
  { isShoalOnly: true },
);

interface Difference {
  what: string;
  keys: readonly string[];
  remedy: string;
}

/**
 * Throws `CliError` if a deployed stack would get another volume, network, secret or config only because its files are read in another way than before:
 * what is deployed is what `docker stack` makes of the files as they are, and not what the plan has. A change in the files is none of that.
 */
export async function checkReading(
  context: CommandContext,
  stack: string,
  plan: StackPlan,
  readFormer: () => Promise<Project | undefined>,
): Promise<void> {
  const services = await getStackServices(context, stack);
  if (services.length === 0) return;
  const former = await readFormer();
  if (former === undefined) return;
  const deployed = deployedBindings(services, await context.client.get<Network[]>('/networks'));
  const differences = [
    ...otherBindings(stack, plan.project, former, deployed),
    ...(await otherContents(context, stack, plan, former, 'secret')),
    ...(await otherContents(context, stack, plan, former, 'config')),
  ];
  if (differences.length === 0) return;
  const lines = differences.map(
    ({ what, keys, remedy }) =>
      `${locate(plan.project.documents, keys)}: ${what} (as read by docker stack).\n  To keep it, ${remedy}.`,
  );
  throw new CliError(
    [
      `the files of the stack ${stack} are interpreted differently by Docker Compose than when they were deployed. Nothing was changed.`,
      ...lines,
      `To accept the new interpretation, deploy with --${newReadingFlag.name}. No data is moved, and a network or volume that exists keeps its settings until it is removed.`,
    ].join('\n'),
  );
}

function otherBindings(stack: string, project: Project, former: Project, deployed: Bindings): Difference[] {
  const formerly = bindingsOfProject(stack, former);
  return [...bindingsOfProject(stack, project)].flatMap(([owner, planned]) => {
    const [present, read] = [deployed.get(owner), formerly.get(owner)];
    if (present === undefined || read === undefined) return [];
    const service = [...project.services.keys()].find((key) => owner === `service ${stackServiceName(stack, key)}`);
    return [...new Set([...present.keys(), ...planned.keys()])].flatMap((slot): Difference[] => {
      const [is, would] = [present.get(slot), planned.get(slot)];
      if (is?.value === would?.value || is?.value !== read.get(slot)?.value) return [];
      const { partOf } = (is ?? would)!;
      if (partOf !== undefined && !(present.has(partOf) && planned.has(partOf))) return [];
      const what = `${owner}: ${slot} is ${is?.shown ?? 'none'}, and would be ${would?.shown ?? 'none'}`;
      const [old, now] = narrowed(is, would);
      const binding = (old ?? now)!;
      const [before, after] = [old && declarationOf(stack, former, old), now && declarationOf(stack, project, now)];
      // Either a declaration means something else, or the service names another one.
      const declaration = binding.key !== 'name' || isDeepStrictEqual(before, after) ? (before ?? after) : undefined;
      const found = declaration ? remedyIn(declaration, binding, old) : remedyInService(service ?? '', binding);
      return [{ what, ...found }];
    });
  });
}

type Remedy = Pick<Difference, 'keys' | 'remedy'>;

function remedyIn(keys: readonly string[], { key }: Binding, is: Binding | undefined): Remedy {
  const place = keys.join('.');
  return { keys, remedy: is ? `set ${place}.${key} to ${is.shown} in the last file` : `remove ${place}.${key}` };
}

function remedyInService(service: string, { list }: Binding): Remedy {
  const keys = ['services', service, list];
  const mode = list === 'networks' ? ' or network_mode' : '';
  return {
    keys,
    remedy: `list what it has now in ${keys.join('.')} of the last file, with !override and without variables${mode}`,
  };
}

/** Secrets or configs that keep their name, and have the content of the former reading. */
async function otherContents(
  context: CommandContext,
  stack: string,
  { project, files }: StackPlan,
  former: Project,
  kind: FileKind,
): Promise<Difference[]> {
  const section = `${kind}s` as const;
  const found: Difference[] = [];
  for (const [key, declared] of former[section]) {
    const name = objectName(stack, key, declared);
    const planned = files[kind].find(({ Name }) => Name === name)?.Data;
    if (planned === undefined || !project[section].has(key)) continue;
    const content = await readDeclaredContent(context, former, section, key).catch((thrown) => {
      if (!(thrown instanceof ShoalError)) throw thrown;
    });
    const data = content?.toString('base64');
    if (!data || data === planned || !(await hasContent(context, stack, kind, name, data))) continue;
    found.push({
      what: `${kind} ${name} would get different content`,
      keys: [section, key],
      remedy: `make ${section}.${key} external with "name: ${name}", or give its variables the values that they had`,
    });
  }
  return found;
}

/** The content of a secret cannot be read, but a dry run tells whether it would change. */
async function hasContent(
  context: CommandContext,
  stack: string,
  kind: FileKind,
  name: string,
  Data: string,
): Promise<boolean> {
  const all: (Secret | Config)[] = await (kind === 'secret' ? getStackSecrets : getStackConfigs)(context, stack);
  const { ID, Version, Spec } = all.find((one) => one.Spec?.Name === name) ?? {};
  if (ID === undefined) return false;
  const preview = await context.client.post<Preview>(objectPath(`${kind}s`, ID, 'update'), {
    query: { version: Version?.Index, ...dryRunQuery },
    body: { ...Spec, Data },
  });
  return (preview.Changes ?? []).length === 0;
}
