import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { eventually } from '../helpers/eventually.js';
import { type CommandStep, type GuideStep, matchesShown } from './guide-steps.js';
import type { Machine } from './machines/machine.js';

/** Commands that change nothing. A reader repeats them until the cluster has caught up. */
const query = /^(?:shoal (?:status|doctor|\w+ ls|stack services)\b|curl (?!.* -d ))/;

/** Follows the steps of a guide as root on a machine, checks exit codes and output, and prints a transcript. */
export class GuideReader {
  #directory = '/root';

  /** `ownValues` has what the reader puts in place of the page's placeholders. */
  constructor(
    private readonly machine: Pick<Machine, 'path' | 'tryRun'>,
    private readonly ownValues: Readonly<Record<string, string>>,
  ) {}

  async follow(step: GuideStep): Promise<void> {
    if ('file' in step) {
      writeFileSync(this.machine.path(resolve(this.#directory, step.file)), this.#filledIn(step.text));
      return;
    }
    if (query.test(step.command)) await eventually(() => this.#run(step), undefined, 2_000);
    else await this.#run(step);
    const [, directory] = /^cd (\S+)$/.exec(step.command) ?? [];
    if (directory !== undefined) this.#directory = resolve(this.#directory, directory);
  }

  async #run({ command, shown }: CommandStep): Promise<undefined> {
    const isPrompted = shown.includes('[y/N] y') || command.startsWith('apt-get');
    const script = `exec 2>&1 ${isPrompted ? '<<<y' : ''}; cd ${this.#directory}; ${this.#filledIn(command)}`;
    const { code, stdout } = await this.machine.tryRun('bash', '-o', 'pipefail', '-ec', script);
    const output = stdout.replace('[y/N] ', '[y/N] y\n'); // as a terminal echoes it
    const transcript = `$ ${command}\n${output}`.trimEnd();
    console.log(transcript);
    const showsProblem = command === 'shoal status' && /^(?:error|warning):/m.test(shown);
    assert.equal(code, showsProblem ? 1 : 0, `exit code ${code}:\n${transcript}`);
    assert.ok(matchesShown(output, this.#filledIn(shown)), `${transcript}\nbut the page shows:\n${shown}`);
  }

  #filledIn(text: string): string {
    return Object.entries(this.ownValues).reduce((rest, [from, to]) => rest.replaceAll(from, to), text);
  }
}
