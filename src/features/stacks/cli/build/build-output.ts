import { decode } from '../../../../model/encoding/codec.js';
import { tryParseJSON } from '../../../../model/text.js';
import type { BuildStatus, BuildStep } from '../../../../model/types.js';
import { formatBytes } from '../../../../model/units.js';

/** Of the output of a step that has failed. */
const lines_max = 20;

interface Message {
  /** `{"ID": "sha256:…"}`, or a message of BuildKit in base64. */
  aux?: { ID?: string } | string | null;
  error?: string;
  errorDetail?: { message?: string } | null;
}

interface ShownStep {
  number: number;
  name: string;
  lastLines: string[];
  hasEnded: boolean;
  hasFailed: boolean;
}

/** What the builds of one command share: their steps are numbered together. */
export class BuildProgress {
  stepCount = 0;

  constructor(readonly write: (text: string) => void) {}
}

/** Reads an engine's response to a build, one message a line, and prints the steps as Docker's plain progress does. */
export class BuildOutput {
  /** The ID of the image, once it is known. */
  imageID = '';
  /** Why the build failed; '' while it has not. */
  error = '';
  /** By their digests. */
  readonly #steps = new Map<string, ShownStep>();
  readonly #names = new Set<string>();

  constructor(
    private readonly progress: BuildProgress,
    private readonly service: string,
  ) {}

  /** As BuildKit has them, also of steps that did not have to run. */
  get stepNames(): string[] {
    return [...this.#names];
  }

  /** Lines that are no JSON are ignored. */
  add(line: string): void {
    const message = tryParseJSON(line) as Message | undefined;
    if (message === undefined) return;
    if (message.error || message.errorDetail)
      this.error = message.errorDetail?.message || message.error || 'no reason given';
    if (typeof message.aux === 'string') this.#addStatus(decode('BuildStatus', Buffer.from(message.aux, 'base64')));
    else if (message.aux?.ID) this.imageID = message.aux.ID;
  }

  describeFailedSteps(): string {
    return [...this.#steps.values()]
      .filter(({ hasFailed, lastLines }) => hasFailed && lastLines.length > 0)
      .map(({ name, lastLines }) => ['------', ` > ${name}:`, ...lastLines, '------\n'].join('\n'))
      .join('');
  }

  #addStatus({ Steps, Transfers, Logs, Warnings }: BuildStatus): void {
    for (const step of Steps) this.#begin(step);
    for (const { Step, ID, Current, Completed } of Transfers)
      if (Completed && Current > 0) this.#print(Step, [`${ID} ${formatBytes(Current)} done`]);
    for (const { Step, Text } of Logs) {
      const [step, lines] = [this.#steps.get(Step), Text.toString('utf8').replace(/\n$/, '').split('\n')];
      if (step) step.lastLines = step.lastLines.concat(lines).slice(-lines_max);
      this.#print(Step, lines);
    }
    for (const step of Steps) this.#end(step);
    for (const { Text } of Warnings) this.progress.write(`WARNING: ${Text.toString('utf8')}\n`);
  }

  #begin({ Digest, Name, Started, Cached }: BuildStep): void {
    this.#names.add(Name);
    if (this.#steps.has(Digest) || (Started === null && !Cached)) return;
    const name = Name.startsWith('[') ? `[${this.service} ${Name.slice(1)}` : `[${this.service}] ${Name}`;
    this.#steps.set(Digest, {
      number: ++this.progress.stepCount,
      name,
      lastLines: [],
      hasEnded: false,
      hasFailed: false,
    });
    this.#print(Digest, [name]);
  }

  #end({ Digest, Started, Completed, Cached, Error: error }: BuildStep): void {
    const step = this.#steps.get(Digest);
    if (step === undefined || (Completed === null && !Cached) || (step.hasEnded && !error)) return;
    step.hasEnded = true;
    step.hasFailed = error !== '' && !error.endsWith('context canceled');
    const duration_s =
      Completed && Started ? Completed.Seconds - Started.Seconds + (Completed.Nanos - Started.Nanos) / 1e9 : 0;
    const failure = step.hasFailed ? `ERROR: ${error}` : 'CANCELED';
    this.#print(Digest, [error ? failure : Cached ? 'CACHED' : `DONE ${duration_s.toFixed(1)}s`]);
  }

  #print(digest: string, lines: readonly string[]): void {
    const number = this.#steps.get(digest)?.number ?? 0;
    this.progress.write(lines.map((line) => `#${number} ${line}\n`).join(''));
  }
}
