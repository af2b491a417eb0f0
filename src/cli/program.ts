import { CommanderError } from 'commander';
import * as features from '../features/commands.js';
import { messageOf } from '../model/errors.js';
import { shoalVersion } from '../model/version.js';
import { contextFlag } from './base/client/choose-endpoint.js';
import { tlsFlags } from './base/client/client-tls.js';
import { defaultContext } from './base/client/docker-contexts.js';
import { defaultHost } from './base/client/host-address.js';
import {
  type CommandEntry,
  createCommand,
  DockerCommand,
  type FeatureCommands,
  HelpRequest,
  LazyCommand,
} from './base/command-line/command.js';
import { booleanFlag, FlagValues, listFlag } from './base/command-line/flag.js';
import { type CommandContext, configFlag } from './base/context.js';
import { CliError } from './base/errors.js';
import { escapeControlsOn } from './base/output/escape-controls.js';
import {
  configCommands,
  contextCommands,
  networkCommands,
  nodeCommands,
  secretCommands,
  serviceCommands,
  swarmCommands,
  systemCommands,
  tokenCommands,
  topCommands,
  volumeCommands,
} from './commands.js';
import { labCommands, raftCommands, socketCommands } from './machine-commands.js';

const hostFlag = listFlag('host', 'Daemon to connect to: unix://, tcp:// or ssh://', (host) => host, {
  short: 'H',
  defaultText: `"${defaultHost}"`,
});
const versionFlag = booleanFlag('version', 'Print version information and quit', { short: 'v' });

/** Creates the context of a command. `host` is the value of `-H`, undefined when it is not given. */
type ContextFactory = (host: string | undefined, globals: FlagValues) => CommandContext;

/** Creates the command tree. Global flags, groups and their order are defined here; the commands of each group in commands.ts. */
export function createProgram(contextFor: ContextFactory): DockerCommand {
  const root = new DockerCommand('shoal');
  const { out, err } = contextFor(undefined, root.values);
  root.description('A cluster orchestrator for Docker Engine').exitOverride().allowExcessArguments();
  root.configureOutput({ writeOut: (text) => out.write(text), writeErr: (text) => err.write(text) });
  const context = () => contextFor(hostFromFlags(root), root.values);
  /** For commands that can only mean this machine, whatever Docker's current context is. */
  const localContext = () => {
    if (!root.values.has(hostFlag) && !root.values.has(contextFlag)) root.values.set(contextFlag, defaultContext);
    return context();
  };
  const lazy = (entry: CommandEntry) =>
    new LazyCommand(entry, async () =>
      createCommand(entry, await entry.load(), entry.isLocal ? localContext : context),
    );
  const group = (name: string, summary: string, entries: readonly CommandEntry[]) => {
    const command = new DockerCommand(name);
    command.copyInheritedSettings(root).description(summary);
    command.operandsUsage = 'COMMAND';
    command.optionsFirst = true;
    for (const entry of entries) command.addCommand(lazy(entry));
    return command;
  };

  const shoalOnly = (command: DockerCommand) => Object.assign(command, { isShoalOnly: true });

  root.operandsUsage = '[OPTIONS] COMMAND';
  root.flags.push(configFlag, contextFlag, hostFlag, ...tlsFlags, versionFlag);
  root.optionsFirst = true;
  root.addCommand(
    lazy({
      name: 'completion',
      summary: 'Print a shell completion script',
      isShoalOnly: true,
      load: () => import('./completion/completion.js').then((m) => m.completionCommand(root)),
    }),
  );
  root.addCommand(
    lazy({
      name: '__names',
      summary: 'Print names for completion scripts',
      isHidden: true,
      load: () => import('./completion/object-names.js').then((m) => m.objectNames),
    }),
  );
  for (const entry of topCommands) root.addCommand(lazy(entry));
  root.addCommand(group('config', 'Manage Swarm configs', configCommands));
  root.addCommand(group('context', 'Manage the saved connections to clusters', contextCommands));
  root.addCommand(shoalOnly(group('lab', 'Run a local multi-node test cluster', labCommands)));
  root.addCommand(group('network', 'Manage networks', networkCommands));
  root.addCommand(group('node', 'Manage Swarm nodes', nodeCommands));
  root.addCommand(shoalOnly(group('raft', "Inspect a manager's Raft log", raftCommands)));
  root.addCommand(group('secret', 'Manage Swarm secrets', secretCommands));
  root.addCommand(group('service', 'Manage Swarm services', serviceCommands));
  root.addCommand(shoalOnly(group('socket', "Manage this machine's API socket", socketCommands)));
  root.addCommand(group('stack', 'Manage Swarm stacks', []));
  root.addCommand(group('swarm', 'Manage Swarm', swarmCommands));
  root.addCommand(group('system', 'Manage the disk space of nodes', systemCommands));
  root.addCommand(shoalOnly(group('token', 'Manage access tokens', tokenCommands)));
  root.addCommand(shoalOnly(group('volume', 'List, back up, restore and move volumes', volumeCommands)));
  for (const { group: name, summary, commands } of Object.values<FeatureCommands>(features)) {
    if (name !== undefined && summary !== undefined) root.addCommand(shoalOnly(group(name, summary, [])));
    const parent = name === undefined ? root : root.commands.find((one) => one.name() === name)!;
    for (const entry of commands) parent.addCommand(lazy({ isShoalOnly: summary === undefined, ...entry }));
  }
  root.action(() => {
    if (root.values.get(versionFlag)) out.write(`Shoal version ${shoalVersion()}\n`);
    else root.help();
  });
  return root;
}

function hostFromFlags(root: DockerCommand): string | undefined {
  const hosts = root.values.get(hostFlag) ?? [];
  if (hosts.length > 1) throw new CliError('specify only one -H', { exitCode: 125 });
  return hosts[0];
}

/** Runs a command line (without the program's name) and returns the exit code. Errors go to standard error. */
export async function runCommandLine(args: readonly string[], contextFor: ContextFactory): Promise<number> {
  let context: CommandContext | undefined;
  const rememberingFactory: ContextFactory = (host, globals) => {
    context = contextFor(host, globals);
    return context;
  };
  const fallback = contextFor(undefined, new FlagValues());
  for (const stream of [fallback.out, fallback.err]) escapeControlsOn(stream, args); // all contexts share them
  try {
    const program = createProgram(rememberingFactory);
    await program.parseAsync([...args], { from: 'user' });
    return Number(process.exitCode ?? 0); // set by `lab exec` to the exit code of its command
  } catch (thrown) {
    if (thrown instanceof HelpRequest) {
      const { formatHelp } = await import('./help/format-help.js');
      fallback.out.write(formatHelp(thrown.command, fallback.out.columns || undefined));
      return 0;
    }
    if (thrown instanceof CommanderError) return thrown.exitCode;
    // A remote command that fails has said why by itself.
    if (messageOf(thrown) !== '') fallback.err.write(`${messageOf(thrown)}\n`);
    return thrown instanceof CliError ? thrown.exitCode : 1;
  } finally {
    context?.close();
  }
}
