import { ShoalError } from '../../../model/errors.js';
import { levelLabel, previousLevel, versionOfLevel } from '../../../model/feature-level.js';
import type { Hello } from '../../../model/types.js';

/** `who`: the node or the machine. `next`: what follows the installation. */
export function outdatedBuildError(who: string, next: string): ShoalError {
  const version = versionOfLevel(previousLevel);
  return new ShoalError(
    'failed-precondition',
    `${who} runs a Shoal older than ${version}, which this cluster does not support: install ${version} or newer there, and ${next}`,
  );
}

/** Throws `failed-precondition` for a node that would misread its assignments and routes. */
export function checkNodeBuild(nodeID: string, { Description, AnswersRequests }: Hello): void {
  const level = Description?.Engine?.Labels[levelLabel];
  if (AnswersRequests && (level === undefined || Number(level) >= previousLevel)) return;
  throw outdatedBuildError(`node ${nodeID}`, 'restart its daemon');
}
