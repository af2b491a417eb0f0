import type { CommandContext } from '../../../cli/base/context.js';
import { createProgressLines, type ProgressLines, silentLines } from '../../../cli/base/output/progress-lines.js';
import { oneLine } from '../../../cli/base/output/table.js';
import { formatBytes } from '../../../model/units.js';

const redraw_ms = 100;

/** What a copy prints on standard error: progress on a terminal, and warnings always. */
export class CopyProgress {
  /** Of the archive, which is a little larger than its files. */
  moved_bytes = 0;
  /** Of the files, if known. */
  total_bytes: number | undefined;
  readonly #lines: ProgressLines;

  constructor(
    private readonly context: CommandContext,
    isQuiet: boolean,
  ) {
    this.#lines = context.err.isTTY && !isQuiet ? createProgressLines(context.err) : silentLines;
  }

  async *count(archive: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    let due_ms = 0;
    for await (const chunk of archive) {
      this.moved_bytes += chunk.length;
      if (this.context.clock.monotonic() >= due_ms) {
        due_ms = this.context.clock.monotonic() + redraw_ms;
        this.#draw();
      }
      yield chunk;
    }
  }

  readonly warn = (text: string): void => {
    this.context.err.write(`Warning: ${oneLine(text)}\n`);
    this.#lines.restart?.();
  };

  finish(destination: string): void {
    this.#draw();
    this.#lines.message(oneLine(`Copied ${formatBytes(this.total_bytes ?? this.moved_bytes)} to ${destination}`));
  }

  #draw(): void {
    const of = this.total_bytes;
    const at = Math.min(this.moved_bytes, of ?? Number.POSITIVE_INFINITY);
    const text = formatBytes(at) + (of ? ` of ${formatBytes(of)}` : '');
    this.#lines.show({ id: 'Copying', text, ...(of ? { bar: { at, of } } : {}) });
  }
}
