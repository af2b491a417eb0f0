import type { Network, Node, Service, Task } from '../../model/api-types.js';
import { stackLabel } from '../../model/service/stack-label.js';
import type { VolumeList } from '../../model/types.js';
import { dockerConfigFolder } from '../base/client/docker-config.js';
import { defaultContext, listContexts } from '../base/client/docker-contexts.js';
import type { CommandSpec } from '../base/command-line/command.js';
import type { NamedObject } from '../base/command-line/flag.js';
import type { CommandContext } from '../base/context.js';
import { CliError } from '../base/errors.js';

const limits = { timeout_ms: 1000, isUnattended: true }; // somebody waits at a prompt

const specNames =
  (path: string) =>
  async ({ client }: CommandContext) =>
    (await client.get<Pick<Service, 'Spec'>[]>(path, limits)).map(({ Spec }) => Spec?.Name);

/** Services, and `web.2` or `agent.node2` where a service runs several tasks. */
async function replicaNames({ client }: CommandContext): Promise<(string | undefined)[]> {
  const query = { filters: JSON.stringify({ 'desired-state': { running: true } }) };
  const services = await client.get<Service[]>('/services', limits);
  const tasks = await client.get<Task[]>('/tasks', { ...limits, query }).catch(() => []);
  const nodes = tasks.some(({ Slot }) => !Slot) ? await client.get<Node[]>('/nodes', limits) : [];
  const hostnames = new Map(nodes.map(({ ID, Description }) => [ID, Description?.Hostname]));
  return services.flatMap(({ ID, Spec }) => {
    const slots = tasks.flatMap(
      ({ ServiceID, Slot, NodeID = '' }) => (ServiceID === ID && (Slot || hostnames.get(NodeID))) || [],
    );
    return [Spec?.Name, ...(slots.length > 1 ? slots.map((slot) => `${Spec?.Name}.${slot}`) : [])];
  });
}

const readers: Readonly<Record<NamedObject, (context: CommandContext) => Promise<(string | undefined)[]>>> = {
  config: specNames('/configs'),
  context: async ({ env }) => [defaultContext, ...listContexts(dockerConfigFolder(env)).map(({ name }) => name)],
  network: async ({ client }) => (await client.get<Network[]>('/networks', limits)).map(({ Name }) => Name),
  node: async ({ client }) =>
    (await client.get<Node[]>('/nodes', limits)).map(({ Description }) => Description?.Hostname),
  'project-service': async (context) => withShortNames(context, await specNames('/services')(context)),
  receiver: async ({ client }) =>
    (await client.get<{ Name: string }[]>('/shoal/receivers', limits)).map(({ Name }) => Name),
  replica: async (context) => withShortNames(context, await replicaNames(context)),
  secret: specNames('/secrets'),
  service: specNames('/services'),
  stack: async ({ client }) =>
    (await client.get<Service[]>('/services', limits)).map(({ Spec }) => Spec?.Labels?.[stackLabel]),
  token: specNames('/shoal/tokens'),
  volume: async ({ client }) =>
    (await client.get<VolumeList>('/shoal/volumes', limits)).Volumes.map(({ Name, CopyOf }) => CopyOf || Name),
};

/** Adds `web` for `shop_web` within the project `shop`. */
async function withShortNames(context: CommandContext, names: (string | undefined)[]): Promise<(string | undefined)[]> {
  const { findLocalProject } = await import('../project/find-project.js');
  const stack = (await findLocalProject(context).catch(() => undefined))?.stack;
  return names.flatMap((name) =>
    stack && name?.startsWith(`${stack}_`) ? [name, name.slice(stack.length + 1)] : name,
  );
}

/** `shoal __names KIND`, for completion scripts: prints names, a line each. Prints nothing if the daemon does not answer soon. */
export const objectNames: CommandSpec = {
  usage: Object.keys(readers).join('|'),
  flags: [],
  async run(context, _values, [kind]) {
    const read = readers[kind as NamedObject];
    if (read === undefined) throw new CliError(`unknown kind: ${kind}`);
    try {
      const names = new Set(await read(context));
      // A line is a name: none may have control characters.
      const shown = [...names].filter((name) => name !== undefined && /^[^\p{Cc}]+$/u.test(name));
      context.out.write(
        shown
          .sort()
          .map((name) => `${name}\n`)
          .join(''),
      );
    } catch (thrown) {
      if (!(thrown instanceof CliError)) throw thrown;
    }
  },
};
