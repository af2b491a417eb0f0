import { messageOf, ShoalError } from '../model/errors.js';
import { sourceServiceID } from '../model/task/one-off.js';
import { containerName, slotName } from '../model/task/task-names.js';
import type { ContainerSpec, Mount, NodeDescription, Task } from '../model/types.js';
import type { Functions } from './functions.js';
import { Template } from './template.js';
import { TemplateError } from './template-error.js';
import { typeName } from './values.js';

/** The node as templates of a task see it; undefined where it is not known. */
export type TemplateNode = Pick<NodeDescription, 'Hostname' | 'Platform'> | undefined;

/** Access to the task's other secrets and configs for a templated one: see `expandTemplatedFile`. */
export interface TemplatedFiles {
  /** The data of the task's secret with this target. Throws when there is none, or it is not available. */
  secret(target: string): Uint8Array;
  config(target: string): Uint8Array;
}

/** The placeholders of Docker (swarmkit template/context.go). */
function contextOf(task: Task, node: TemplateNode, type: string): object {
  return {
    [typeName]: type,
    Service: {
      [typeName]: 'struct { ID string; Name string; Labels map[string]string }',
      ID: sourceServiceID(task),
      Name: task.ServiceName,
      Labels: task.ServiceLabels,
    },
    Node: {
      [typeName]: 'struct { ID string; Hostname string; Platform template.Platform }',
      ID: task.NodeID,
      Hostname: node?.Hostname ?? '',
      Platform: {
        [typeName]: 'template.Platform',
        Architecture: node?.Platform?.Architecture ?? '',
        OS: node?.Platform?.OS ?? '',
      },
    },
    Task: {
      [typeName]: 'struct { ID string; Name string; Slot string }',
      ID: task.ID,
      Name: containerName(task),
      Slot: slotName(task),
    },
  };
}

function stringArgument(arg: unknown): string {
  if (typeof arg !== 'string') throw new Error('wrong type for value; expected string');
  return arg;
}

/** Docker's additional function for templates in specs; the separator comes first. */
const functions: Functions = {
  join: (...args) => {
    const [separator = '', ...items] = args.map(stringArgument);
    return items.join(separator);
  },
};

type Expand = (text: string, what: () => string, field: string) => string;

/** Returns a function that expands templates of a task's container. It throws `invalid-argument` with the field and Go's message. */
function expander(task: Task, node: TemplateNode): Expand {
  const context = contextOf(task, node, '*template.Context');
  return (text, what, field) => {
    if (!text.includes('{{')) return text;
    try {
      return new Template(text, functions).run(context);
    } catch (thrown) {
      throw new ShoalError('invalid-argument', `${what()}: ${wordsOf(thrown)} (ContainerSpec.${field})`);
    }
  };
}

const hostnameBy = (expand: Expand, hostname: string) =>
  expand(hostname, () => 'expanding hostname failed', 'Hostname');

/** Expands the host name of a task's container as `expandContainer` does; throws the same. */
export function expandHostname(task: Task, hostname: string, node: TemplateNode): string {
  return hostnameBy(expander(task, node), hostname);
}

/**
 * A copy of the container's spec with its templates expanded where Docker allows them (swarmkit template/expand.go): in values of Env, in
 * Hostname, and in the Source, Target, labels and driver options of Mounts. Throws `invalid-argument` with the field and Go's message.
 */
export function expandContainer(task: Task, container: ContainerSpec, node: TemplateNode): ContainerSpec {
  const expand = expander(task, node);
  return {
    ...container,
    Env: container.Env.map((entry, at) => {
      const end = entry.indexOf('=') + 1; // of the name, which is no template; an entry without a value has nothing to expand
      if (end === 0) return entry;
      const what = () => `expanding env failed: expanding env ${JSON.stringify(entry)}`;
      return entry.slice(0, end) + expand(entry.slice(end), what, `Env[${at}]`);
    }),
    Mounts: container.Mounts.map((mount, at) => expandMount(mount, `Mounts[${at}]`, expand)),
    Hostname: hostnameBy(expand, container.Hostname),
  };
}

/** Expands a mount of a task's container as `expandContainer` does; throws the same. */
export function expandTaskMount(task: Task, mount: Mount, node: TemplateNode): Mount {
  return expandMount(mount, 'Mounts', expander(task, node));
}

function expandMount(mount: Mount, where: string, expand: Expand): Mount {
  const fill = (text: string, what: string, field: string) =>
    expand(text, () => `expanding mounts failed: ${what}`, `${where}.${field}`);
  const each = (map: Readonly<Record<string, string>>, what: string, field: string) =>
    Object.fromEntries(
      Object.entries(map).map(([key, text]) => [
        key,
        fill(text, `${what}: expanding map entry ${JSON.stringify(key)}`, field),
      ]),
    );
  const { VolumeOptions: volume } = mount;
  return {
    ...mount,
    Source: fill(mount.Source, `expanding mount source ${JSON.stringify(mount.Source)}`, 'Source'),
    Target: fill(mount.Target, `expanding mount target ${JSON.stringify(mount.Target)}`, 'Target'),
    VolumeOptions: volume && {
      ...volume,
      Labels: each(volume.Labels, 'expanding volume labels', 'VolumeOptions.Labels'),
      DriverConfig: volume.DriverConfig && {
        ...volume.DriverConfig,
        Options: each(
          volume.DriverConfig.Options,
          'expanding volume driver config',
          'VolumeOptions.DriverConfig.Options',
        ),
      },
    },
  };
}

/**
 * Expands the data of a templated secret or config (`--template-driver golang`). Besides the placeholders of specs there are `secret` and `config`,
 * which take the target of another file of the task, and `env`, which takes the name of a variable in its Env. Throws `invalid-argument` with
 * Go's message, which never contains data of a secret.
 */
export function expandTemplatedFile(
  task: Task,
  node: TemplateNode,
  data: Uint8Array,
  payloads: TemplatedFiles,
): Uint8Array {
  const env = task.Spec?.ContainerSpec?.Env ?? [];
  try {
    const template = new Template(textOf(data), {
      ...functions,
      secret: (target) => textOf(payloads.secret(stringArgument(target))),
      config: (target) => textOf(payloads.config(stringArgument(target))),
      env: (variable) => {
        const start = `${stringArgument(variable)}=`;
        return env.find((entry) => entry.startsWith(start))?.slice(start.length) ?? '';
      },
    });
    return Buffer.from(template.run(contextOf(task, node, '*template.PayloadContext')));
  } catch (thrown) {
    throw new ShoalError('invalid-argument', wordsOf(thrown));
  }
}

/** Docker names every template of a task `expansion`. */
function wordsOf(thrown: unknown): string {
  return thrown instanceof TemplateError ? thrown.named('expansion') : messageOf(thrown);
}

function textOf(data: Uint8Array): string {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(data);
  } catch {
    throw new Error('data that is not UTF-8 text cannot be part of a template');
  }
}
