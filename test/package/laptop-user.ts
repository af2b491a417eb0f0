import assert from 'node:assert/strict';
import { quoteShellWord } from '../../src/model/shell-words.js';
import type { Machine } from './machines/machine.js';

/** Types commands on the laptop, checks their exit codes, and prints a transcript. */
export class LaptopUser {
  transcript = '';
  lastCommand_s = 0;

  constructor(private readonly laptop: Machine) {}

  async type(command: string, exitCode = 0): Promise<string> {
    const began_ms = performance.now();
    const { code, stdout } = await this.laptop.tryRun('bash', '-c', `exec 2>&1; cd; ${command}`);
    this.lastCommand_s = Math.round((performance.now() - began_ms) / 1000);
    this.transcript += stdout;
    console.log(`$ ${command}\n${stdout}(${this.lastCommand_s} s)`);
    assert.equal(code, exitCode, stdout);
    assert.doesNotMatch(stdout, /^\(node:\d+\) /m); // a warning of Node.js
    return stdout;
  }

  /** Runs a command that must fail with this text, and returns the commands that it suggests. */
  async fail(command: string, expected: RegExp): Promise<string[]> {
    const output = await this.type(command, 1);
    assert.match(output, expected);
    return [...output.matchAll(/^ {2}\$ (.*)/gm)].map(([, suggested]) => suggested!);
  }

  /** On a terminal. Types the keys of each answer once its prompt has appeared; a repeated prompt must appear again. */
  converse(
    command: string,
    answers: readonly (readonly [prompt: string, keys: string])[],
    exitCode = 0,
  ): Promise<string> {
    const typing = [...answers, ['Script done', ''] as const].map(([prompt, keys], at) => {
      const earlier = answers.slice(0, at).filter(([one]) => one === prompt).length;
      const hasAppeared = `[ "$(cat screen 2>/dev/null | grep -cF -e ${quoteShellWord(prompt)})" -gt ${earlier} ]`;
      return `until ${hasAppeared} || grep -qs 'Script done' screen; do sleep 0.1; done; printf ${quoteShellWord(keys)};`;
    });
    return this.type(
      `rm -f screen; { ${typing.join(' ')} } | script -qefc ${quoteShellWord(`exec ${command}`)} screen`,
      exitCode,
    );
  }
}
