import { Status, type Tone } from '../../../dashboard/components/status.js';
import type { ApiType } from '../../../model/encoding/api-type.js';
import type { GitRunOutcome, GitRunStatus } from '../../../model/types.js';

const runTones: Partial<Record<GitRunOutcome, Tone>> = {
  queued: 'busy',
  running: 'busy',
  deploying: 'busy',
  succeeded: 'good',
  retrying: 'warning',
  blocked: 'warning',
  failed: 'bad',
};

export const isRunBusy = (run: ApiType<GitRunStatus> | undefined): boolean =>
  run?.State !== undefined && runTones[run.State] === 'busy';

export function RunOutcome({ run }: { run: ApiType<GitRunStatus> | undefined }) {
  return run?.State ? <Status tone={runTones[run.State] ?? 'idle'}>{run.State}</Status> : null;
}
