import type { CommandContext } from '../context.js';

/** Prints the warnings of the daemon's answer, which may be empty. */
export function printWarnings(context: CommandContext, answer: { Warnings?: string[] | null } | undefined): void {
  for (const warning of answer?.Warnings ?? []) context.err.write(`${warning}\n`);
}
