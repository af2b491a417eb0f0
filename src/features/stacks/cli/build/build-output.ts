import { decode } from '../../../../model/encoding/codec.js';
import { tryParseJSON } from '../../../../model/text.js';
import type { BuildStatus, BuildStep } from '../../../../model/types.js';

interface Message {
  /** Of the classic builder. */
  stream?: string;
  status?: string;
  progress?: string;
  id?: string;
  /** `{"ID": "sha256:…"}`, or a message of BuildKit in base64. */
  aux?: { ID?: string } | string | null;
  error?: string;
  errorDetail?: { message?: string } | null;
}

/** Reads what an engine answers to a build, one message a line, of either builder. */
export class BuildOutput {
  /** The ID of the image, once it is known. */
  imageID = '';
  /** Why the build failed; '' while it has not. */
  error = '';
  /** BuildKit's steps, in the order in which they began. */
  private readonly steps = new Map<string, { number: number; hasEnded: boolean }>();

  constructor(private readonly write: (text: string) => void) {}

  /** Lines that are no JSON are ignored. */
  add(line: string): void {
    const message = tryParseJSON(line) as Message | undefined;
    if (message === undefined) return;
    if (message.error || message.errorDetail)
      this.error = message.errorDetail?.message || message.error || 'no reason given';
    if (typeof message.aux === 'string') this.addStatus(decode('BuildStatus', Buffer.from(message.aux, 'base64')));
    else if (message.aux?.ID) this.imageID = message.aux.ID;
    if (message.stream) this.write(message.stream);
    else if (message.status && !message.progress)
      this.write(`${message.id ? `${message.id}: ` : ''}${message.status}\n`);
  }

  private addStatus({ Steps, Logs, Warnings }: BuildStatus): void {
    for (const step of Steps) this.addStep(step);
    for (const { Step, Text } of Logs) {
      const number = this.steps.get(Step)?.number ?? 0;
      for (const text of Text.toString('utf8').replace(/\n$/, '').split('\n')) this.write(`#${number} ${text}\n`);
    }
    for (const { Text } of Warnings) this.write(`WARNING: ${Text.toString('utf8')}\n`);
  }

  private addStep({ Digest, Name, Started, Completed, Cached, Error: error }: BuildStep): void {
    if (Started === null && !Cached) return;
    let step = this.steps.get(Digest);
    if (step === undefined) {
      step = { number: this.steps.size + 1, hasEnded: false };
      this.steps.set(Digest, step);
      this.write(`#${step.number} ${Name}\n`);
    }
    if ((Completed === null && !Cached) || step.hasEnded) return;
    step.hasEnded = true;
    const duration_s =
      Completed && Started ? Completed.Seconds - Started.Seconds + (Completed.Nanos - Started.Nanos) / 1e9 : 0;
    const end = error ? `ERROR: ${error}` : Cached ? 'CACHED' : `DONE ${duration_s.toFixed(1)}s`;
    this.write(`#${step.number} ${end}\n`);
  }
}
