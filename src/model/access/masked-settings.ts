import { labelRow } from '../labels/label-row.js';

/** It has no feature level: a manager that does not know it only guesses what is secret. */
export const maskedLabel = labelRow('shoal.masked', (text) => text.split(','), {
  on: 'container',
  help: 'What is masked for viewers and in error messages, even if it does not look like a secret: names of environment variables, labels, and options of mounts and log drivers, and the words command and healthcheck. Deployments from git list what has a value that SOPS had encrypted',
  example: 'LICENCE,command',
  guide: 'git.md',
});

export const maskedVolumeLabel = labelRow('shoal.volume.masked', (text) => text.split(','), {
  on: 'volume',
  help: "The volume's labels and driver options that are masked for viewers, because SOPS had encrypted their values",
  isOwn: true,
});

export const maskedNamesOf = (
  container: { Labels?: Readonly<Record<string, string>> | null } | null | undefined,
): readonly string[] => maskedLabel.read(container?.Labels) ?? [];
