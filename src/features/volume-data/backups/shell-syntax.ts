// No shell runs a backup command: its image may have none, and `|` or `;` may be meant as an argument.

/** Within a word, as in a password or a URL, most of these characters are meant literally. */
const shellSyntax = /&&|\|\||\s(?:[|<]|[\d&]?>)|[|;]\s|^\s*\w+=/;
const quotedText = /\\.|'[^']*'|"(?:\\.|[^"\\])*"/gs;

export const hasShellSyntax = (command: string): boolean => shellSyntax.test(command.replace(quotedText, '.'));

export const noShellText =
  "no shell runs the backup command, so operators such as &&, | and > are passed as arguments: wrap it in sh -c '…', or quote them if that is intended";

export const shellWarnings = (command = ''): string[] => (hasShellSyntax(command) ? [noShellText] : []);
