import { Command, type ParseOptionsResult } from 'commander';
import { suggest } from '../../../model/suggestions.js';
import type { CommandContext } from '../context.js';
import { CliError, forEachReference } from '../errors.js';
import { describeComposeEquivalents } from './compose-equivalents.js';
import { type Flag, FlagValues } from './flag.js';
import { parseArguments } from './parser.js';

/** A command's entry in the help of its group. */
export interface CommandTitle {
  readonly name: string;
  readonly summary: string;
  readonly aliases?: readonly string[];
  /** Docker does not have it; help says so. */
  readonly isShoalOnly?: boolean;
  /** Not for users: absent from help. */
  readonly isHidden?: boolean;
}

/** A command: its arguments, flags and action. */
export interface CommandSpec {
  /**
   * The usage line after the command's name. It decides how many operands there may be: `[NODE]` is optional, `[NODE...]` any number.
   * Shells complete operands by it: names for SERVICE, NODE and so on, paths for FILE and DIRECTORY, words in lower case as they are.
   */
  readonly usage: string;
  readonly flags: readonly Flag<unknown>[];
  /** Arguments after the first operand are not parsed as flags, such as the command of `service create`. */
  readonly optionsFirst?: boolean;
  /** Shows help when no flag is given. */
  readonly needsFlag?: boolean;
  run(context: CommandContext, values: FlagValues, operands: readonly string[]): Promise<void>;
}

/** Stops parsing. The program then loads the code and texts of help, which no other run pays for. */
export class HelpRequest extends Error {
  constructor(readonly command: DockerCommand) {
    super(`help for ${command.path}`);
  }
}

/**
 * A commander command with Docker's flag syntax.
 * Commander provides the command tree, aliases and dispatch.
 */
export class DockerCommand extends Command {
  values = new FlagValues();
  readonly flags: Flag<unknown>[] = [];
  /** The usage line after the name. */
  operandsUsage = '';
  optionsFirst = false;
  isShoalOnly = false;
  isHidden = false;

  override parseOptions(args: string[]): ParseOptionsResult {
    const parsed = this.addUsageToErrors(() => parseArguments(args, this.flags, !this.optionsFirst));
    this.values = parsed.values;
    const isGroup = this.commands.length > 0;
    const [first] = parsed.operands;
    if (parsed.isHelp || (isGroup && first === undefined && this.values.names().length === 0)) this.help();
    if (!isGroup) return { operands: parsed.operands, unknown: [] };
    if (first !== undefined && !this.commands.some((each) => each.name() === first || each.aliases().includes(first))) {
      const suggestions = suggest(
        first,
        this.visibleCommands.map((each) => each.name()),
      );
      const hint =
        suggestions.length === 0 ? '' : `\nDid you mean this?\n${suggestions.map((name) => `\t${name}\n`).join('')}`;
      const equivalents = this.parent === null ? describeComposeEquivalents(first) : '';
      throw new CliError(
        `shoal: unknown command: ${this.path} ${first}\n${equivalents ? `\n${equivalents}` : hint}\nRun '${this.path} --help' for more information`,
      );
    }
    // Commander passes the remaining arguments to the subcommand.
    return { operands: parsed.operands.slice(0, 1), unknown: parsed.operands.slice(1) };
  }

  override help(): never {
    throw new HelpRequest(this);
  }

  /** Docker has this command, and its group. */
  get isInDocker(): boolean {
    return !this.isShoalOnly && !(this.parent instanceof DockerCommand && this.parent.isShoalOnly);
  }

  /** The command as the user types it: `shoal service create`. */
  get path(): string {
    const above: Command | null = this.parent;
    return above instanceof DockerCommand ? `${above.path} ${this.name()}` : this.name();
  }

  get visibleCommands(): DockerCommand[] {
    return this.commands
      .filter((each): each is DockerCommand => each instanceof DockerCommand && !each.isHidden)
      .sort((a, b) => (a.name() < b.name() ? -1 : 1));
  }

  get usageLine(): string {
    return `Usage:  ${this.path}${this.operandsUsage === '' ? '' : ` ${this.operandsUsage}`}`;
  }

  /** Appends the usage line to errors. */
  private addUsageToErrors<T>(read: () => T): T {
    try {
      return read();
    } catch (thrown) {
      if (!(thrown instanceof CliError)) throw thrown;
      const message = `${thrown.message}\n\n${this.usageLine}\n\nRun '${this.path} --help' for more information`;
      throw new CliError(message, { exitCode: thrown.exitCode });
    }
  }
}

/** Creates the commander command of a spec. `context` is called after parsing. */
export function createCommand(title: CommandTitle, spec: CommandSpec, context: () => CommandContext): DockerCommand {
  const command = new DockerCommand(title.name);
  command.description(title.summary).aliases(title.aliases ?? []);
  command.isShoalOnly = title.isShoalOnly ?? false;
  command.flags.push(...spec.flags);
  command.operandsUsage = spec.usage;
  command.optionsFirst = spec.optionsFirst ?? false;
  command.action(async () => {
    checkOperandCount(command);
    if (spec.needsFlag && command.values.names().length === 0) command.help();
    await spec.run(context(), command.values, command.args);
  });
  return command;
}

/** A command whose module is loaded when it runs, to keep startup fast. */
export class LazyCommand extends DockerCommand {
  /** `load` returns the actual command. */
  constructor(
    title: CommandTitle,
    private readonly load: () => Promise<DockerCommand>,
  ) {
    super(title.name);
    this.isShoalOnly = title.isShoalOnly ?? false;
    this.isHidden = title.isHidden ?? false;
    this.description(title.summary).aliases(title.aliases ?? []);
    this.allowExcessArguments().action(async () => {
      const command = await this.resolve();
      await command.parseAsync(this.args, { from: 'user' });
    });
  }

  /** The actual command, in the place of this one. */
  async resolve(): Promise<DockerCommand> {
    const command = await this.load();
    command.parent = this.parent;
    if (this.parent !== null) command.copyInheritedSettings(this.parent);
    return command;
  }

  override parseOptions(args: string[]): ParseOptionsResult {
    return { operands: args, unknown: [] };
  }
}

/** `group` and all commands below it, with their flags; hidden ones left out. */
export async function loadCommands(group: DockerCommand): Promise<DockerCommand[]> {
  const below = group.visibleCommands.map((each) =>
    each instanceof LazyCommand ? each.resolve() : loadCommands(each),
  );
  return [group, ...(await Promise.all(below)).flat()];
}

/** The operands of a usage line, as they are written there. */
export function operandWords(usage: string): string[] {
  return usage.split(' ').filter((word) => word !== '' && word !== '[OPTIONS]');
}

/** How many operands a usage line allows. */
export function operandRange(usage: string): { min: number; max: number } {
  const words = operandWords(usage);
  const min = words.filter((word) => !word.startsWith('[') || /\]\w/.test(word)).length; // as in [LOCAL:]PORT
  return { min, max: usage.includes('...') ? Number.POSITIVE_INFINITY : words.length };
}

function checkOperandCount(command: DockerCommand): void {
  const { min, max } = operandRange(command.operandsUsage);
  const count = command.args.length;
  if (count >= min && count <= max) return;
  const plural = (n: number) => `${n} argument${n === 1 ? '' : 's'}`;
  let needs = `requires at least ${min} and at most ${plural(max)}`;
  if (max === 0) needs = 'accepts no arguments';
  else if (min === max) needs = `requires ${plural(min)}`;
  else if (max === Number.POSITIVE_INFINITY) needs = `requires at least ${plural(min)}`;
  else if (min === 0) needs = `requires at most ${plural(max)}`;
  throw new CliError(
    `shoal: '${command.path}' ${needs}\n\n${command.usageLine}\n\nSee '${command.path} --help' for more information`,
  );
}

/** A command by name, and where its code is: loaded only when it is called. */
export interface CommandEntry extends CommandTitle {
  /** It is about this machine's daemon: Docker's contexts apply only by `--context`. */
  isLocal?: boolean;
  load(): Promise<CommandSpec>;
}

/** The entry of a command that Docker has too, or of a group that is Shoal's own. `names`: its name, or its name and aliases. */
export function entry(names: string | string[], summary: string, load: CommandEntry['load']): CommandEntry {
  const [name, ...aliases] = [names].flat();
  return { name: name!, aliases, summary, isShoalOnly: false, load };
}

/** As `entry`, for one that Docker does not have. */
export function shoalEntry(name: string, summary: string, load: CommandEntry['load']): CommandEntry {
  return { ...entry(name, summary, load), isShoalOnly: true };
}

/** A feature's line in src/features/commands.ts. Docker has only those of these commands that say `isShoalOnly: false`. */
export interface FeatureCommands {
  /** Such as `service`; undefined: they follow `shoal` itself. */
  group?: string;
  /** Of a group that the feature adds. */
  summary?: string;
  commands: readonly CommandEntry[];
}

/** A command without flags that acts on each of its operands, such as `SECRET`, and prints those that it has done. */
export function commandForEach(
  operand: string,
  act: (context: CommandContext, reference: string) => Promise<unknown>,
): CommandSpec {
  return {
    usage: `${operand} [${operand}...]`,
    flags: [],
    run: (context, _values, references) =>
      forEachReference(references, async (reference) => {
        await act(context, reference);
        context.out.write(`${reference}\n`);
      }),
  };
}
