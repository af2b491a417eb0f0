import { patiently } from '../../../cli/base/client/patiently.js';
import type { CommandContext } from '../../../cli/base/context.js';
import type { ApiType } from '../../../model/encoding/api-type.js';
import type { GitLogPage, GitRunStatus } from '../../../model/types.js';
import { stackEndpoint } from '../../stacks/cli/apply/send.js';
import { describeCommit } from '../wording.js';

const interval_ms = 250;

/** Prints the log of a run; 0 is the latest. Resolves with its last page, once `isOver` says so. */
export async function printRunLog(
  context: CommandContext,
  stack: string,
  number: number,
  { isOver, write }: { isOver(run: ApiType<GitRunStatus>): boolean; write(text: string): void },
): Promise<ApiType<GitLogPage>> {
  for (let query = { run: number, offset: 0 }; ; await context.sleep(interval_ms)) {
    const read = () => context.client.get<ApiType<GitLogPage>>(stackEndpoint(stack, 'git/log'), { query });
    const page = (await patiently(context, read))!;
    write(page.Text ?? '');
    if (isOver(page.Run!)) return page;
    query = { run: page.Run!.Number!, offset: page.Offset ?? 0 };
  }
}

export const isRunActive = ({ State }: ApiType<GitRunStatus>): boolean => State === 'queued' || State === 'running';

export function describeRun(run: ApiType<GitRunStatus>): string {
  const deployment = run.Deployment ? ` (deployment ${run.Deployment})` : '';
  return `Run ${run.Number} ${run.State}${deployment}${run.Commit ? `, commit ${describeCommit(run)}` : ''}`;
}
