import { labelRow } from '../../model/labels/label-row.js';
import { oneOf } from '../../model/labels/label-values.js';
import { isUnscheduledJob } from '../../model/service/release-jobs.js';

export const deploymentLabels = {
  jobRun: labelRow('shoal.job.run', oneOf('on-change', 'always'), {
    help: 'Whether a completed job runs again with every deployment of its stack ("always"), or only with those that change something ("on-change")',
    default: 'on-change',
    guide: '../reference/deployments.md#redeploying-a-stack',
    conflict: (value, spec) =>
      value === 'always' && !isUnscheduledJob(spec) ? 'applies only to jobs without a schedule' : undefined,
  }),
};
