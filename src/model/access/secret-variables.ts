import { labelRow } from '../labels/label-row.js';

/** It has no feature level: a manager that does not know it only guesses which variables are secret. */
export const secretVariablesLabel = labelRow('shoal.secret-variables', (text) => text.split(','), {
  on: 'container',
  help: 'Environment variables that are masked for viewers and in error messages, whatever their names. Deployments from git list those that SOPS had encrypted',
  example: 'LICENCE,SEED',
  guide: 'git.md',
});
