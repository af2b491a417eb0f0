import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type DockerCommand, loadCommands, operandRange } from '../../../src/cli/base/command-line/command.js';
import type { Flag } from '../../../src/cli/base/command-line/flag.js';
import { parseArguments } from '../../../src/cli/base/command-line/parser.js';
import { createContext } from '../../../src/cli/base/context.js';
import { createProgram } from '../../../src/cli/program.js';
import { messageOf } from '../../../src/model/errors.js';
import { packageRoot } from '../../../src/model/package-root.js';
import { splitWords } from '../../../src/model/shell-words.js';

/** Stands for an expression in a template, which may give any number of words. */
const computed = '…';
/** Texts in which `shoal` begins no command. */
const otherUses = /^shoal (esp|restic cache|worker key|command of|command$)\b/;

function withoutExpressions(text: string): string {
  const shorter = text.replace(/\$\{[^{}]*\}/g, computed);
  return shorter === text ? text : withoutExpressions(shorter);
}

function commandsIn(source: string): string[] {
  const code = source.replace(/^\s*(\/\/|\/?\*).*| \/\/ .*/gm, '');
  return Array.from(code.matchAll(/(?<![\w./-])(?=(shoal [a-z].*))/g), ({ 1: rest, index }) => {
    const isQuoted = /"(?:shoal [^"]* && )?$/.test(code.slice(code.lastIndexOf('\n', index) + 1, index));
    const end = isQuoted ? /"| && / : /[`'\\<]|[,;] | (?:shows|says)\b/;
    return withoutExpressions(rest!).split(end)[0]!.trim();
  }).filter((line) => !otherUses.test(line));
}

const acceptingComputed = (flag: Flag<unknown>): Flag<unknown> => ({
  ...flag,
  parse: (text, previous) => (text.includes(computed) ? previous : flag.parse(text, previous)),
});

function parseAs({ path, flags, optionsFirst, operandsUsage }: DockerCommand, words: string[]): void {
  const args = words.slice(path.split(' ').length).map((word) => (word.startsWith(`--${computed}`) ? computed : word));
  // A sentence may name a command, or one of its flags, and leave the rest to the reader.
  const isMention = args.every((word) => word.startsWith('--'));
  const { operands } = parseArguments(
    isMention ? [...args, computed] : args,
    flags.map(acceptingComputed),
    !optionsFirst,
  );
  const { min, max } = operandRange(operandsUsage);
  const known = operands.filter((word) => !word.includes(computed)).length;
  assert.ok(known <= max && (isMention || operands.length >= min), `the usage is ${operandsUsage}`);
}

describe('the commands in the messages of the sources', () => {
  let commands: DockerCommand[];
  before(async () => {
    commands = (await loadCommands(createProgram(createContext))).filter((one) => one.commands.length === 0);
  });

  function errorsOf(line: string): string[] {
    const words = splitWords(line.replace(/(?<=^shoal \w+ \w+| --[\w-]+)…/g, ' …'));
    const errors = commands
      .filter(({ path }) => path.split(' ').every((name, at) => [name, computed].includes(words[at] ?? '')))
      .map((command) => {
        try {
          parseAs(command, words);
          return '';
        } catch (thrown) {
          return messageOf(thrown);
        }
      });
    return errors.includes('') ? [] : [`${line}: ${errors[0] ?? 'no such command'}`];
  }

  it('are all accepted by the parser of the command line', () => {
    const src = join(packageRoot(), 'src');
    const lines = readdirSync(src, { recursive: true, encoding: 'utf8' })
      .filter((name) => /\.tsx?$/.test(name) && !name.includes('generated/'))
      .filter((name) => !name.startsWith('cli/help/')) // help.test.ts parses the examples as a shell would
      .filter((name) => name !== 'migrations/check/check-settings.ts') // for the previous release, which upgrade-check.full.test.ts runs
      .flatMap((name) => commandsIn(readFileSync(join(src, name), 'utf8')));
    assert.ok(lines.length > 150);
    assert.deepEqual(lines.flatMap(errorsOf), []);
  });

  it('would be refused with a wrong name, flag, value or number of operands', () => {
    for (const wrong of [
      'servce ls',
      'service undo web',
      'node ls --all',
      'service logs --tail x web',
      'service rollback a b',
      'service update --image web',
    ])
      assert.equal(commandsIn(`'run "shoal ${wrong}" now'`).flatMap(errorsOf).length, 1, wrong);
  });
});
