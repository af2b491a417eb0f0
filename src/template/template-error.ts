/**
 * An error of parsing or running a template. The message has Go's form: `template: :1:2: executing "" at <.X>: …`, and while parsing
 * `template: :1: …`.
 */
export class TemplateError extends Error {
  readonly #what: string;
  readonly #operand: Failing | undefined;

  /** `operand`: what failed while running. Without one `what` begins with the line. */
  constructor(what: string, operand?: Failing, cause?: unknown) {
    super(wordsOf('', what, operand), { cause });
    this.name = 'TemplateError';
    this.#what = what;
    this.#operand = operand;
  }

  /** The message with the name that the template has in Go. */
  named(name: string): string {
    return wordsOf(name, this.#what, this.#operand);
  }
}

/** The cause of a TemplateError where the data has no such field. */
export class MissingKeyError extends Error {}

interface Failing {
  /** Line and column. */
  readonly place: string;
  readonly text: string;
}

function wordsOf(name: string, what: string, operand: Failing | undefined): string {
  const at = operand && `${operand.place}: executing ${JSON.stringify(name)} at <${operand.text}>: `;
  return `template: ${name}:${at ?? ''}${what}`;
}
