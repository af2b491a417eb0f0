import type { Duplex } from 'node:stream';
import type { ManagerBackend } from '../../../api/backend.js';
import type { Api } from '../../../api/http/request-context.js';
import { retryOnConflict, updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { timestamp } from '../../../model/async/clock.js';
import type { GitSource, OperationInit } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { removeLogsOfFormerRuns } from '../run-logs.js';

/** What the leader's work on git sources uses. `manager` has all rights. */
export interface GitContext extends Pick<Api, 'clock' | 'log' | 'serve'> {
  manager: ManagerBackend;
  startGit(): Promise<Duplex>;
  isLocalBase(stack: string, image: string, builderID: string): Promise<boolean>;
}

export async function storeGitChanges({ manager, clock }: GitContext, Operations: OperationInit[]): Promise<void> {
  if (Operations.length > 0) await manager.propose({ Operations, Origin: 'git', Time: timestamp(clock) });
}

/** Changes the current state of a source. Resolves with the result; with undefined if the source is gone, or `change` returns that. */
export function updateSource(
  context: GitContext,
  stack: string,
  change: (source: GitSource, view: View) => GitSource | undefined,
): Promise<GitSource | undefined> {
  return retryOnConflict(async () => {
    const view = await context.manager.read();
    const before = view.get('GitSource', stack);
    const after = before && change(before, view);
    if (after !== undefined && after !== before)
      await storeGitChanges(context, [updateIfUnchanged('GitSource', after), ...removeLogsOfFormerRuns(view, after)]);
    return after;
  });
}
