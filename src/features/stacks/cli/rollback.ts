import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { booleanFlag, integerFlag } from '../../../cli/base/command-line/flag.js';
import { dryRunFlag } from '../../../cli/base/output/dry-run.js';
import { oneLine } from '../../../cli/base/output/table.js';
import { checkStackName } from '../../../compose/names.js';
import type { DeployResult } from '../../../model/api-types.js';
import { shortImage } from '../../../model/wording.js';
import {
  detachFlag,
  followDeployment,
  noProgressFlag,
  printIfStopped,
  timeoutFlag,
  waitWatchFlag,
} from './apply/follow.js';
import { previewsOf } from './apply/preview.js';
import { sendDeployment, tryDeployment } from './apply/send.js';
import { printObjects } from './diff.js';

const toFlag = integerFlag('to', 'Number of the deployment in "shoal stack history"', {
  kind: 'uint',
  min: 1,
  defaultText: 'the last different deployment that has not failed',
});
const runJobsFlag = booleanFlag('run-jobs', "Run the earlier deployment's jobs, such as migrations, and wait for them");

export const stackRollback: CommandSpec = {
  usage: '[OPTIONS] STACK',
  flags: [detachFlag, dryRunFlag, noProgressFlag, runJobsFlag, toFlag, timeoutFlag, waitWatchFlag],
  async run(context, values, [stack = '']) {
    checkStackName(stack);
    const dryRun = values.get(dryRunFlag);
    const RunJobs = values.get(runJobsFlag);
    const planned = await tryDeployment(context, stack, 'rollback', {
      To: values.get(toFlag),
      RunJobs,
      WithoutPreview: !dryRun,
    });
    const To = planned.RolledBackTo;
    for (const warning of planned.Warnings ?? []) context.err.write(`${oneLine(warning)}\n`);
    if (dryRun !== 'json')
      context.out.write(`${dryRun ? 'Would roll' : 'Rolling'} back stack ${stack} to deployment ${To}\n`);
    if (dryRun) return printObjects(context, previewsOf(planned), dryRun, true);
    const announced = imageLines(planned);
    context.out.write(announced.join(''));
    const result = await sendDeployment(context, stack, 'rollback', { To, RunJobs });
    // Another writer may have come in between.
    for (const line of imageLines(result)) if (!announced.includes(line)) context.out.write(line);
    await followDeployment(context, stack, result, values);
    printIfStopped(context, stack, result);
  },
};

/** A line for each service that gets another image. Digests appear only where the names are the same. */
function imageLines({ Steps = [] }: DeployResult): string[] {
  return Steps.flatMap(({ Name, Action, Image, Changes = [] }) => {
    if (Image && Action !== 'update') return `Image of ${Name}: ${shortImage(Image)}\n`;
    const change = Changes.find(({ Field }) => Field === 'TaskTemplate.ContainerSpec.Image');
    if (change === undefined) return [];
    const images = [change.Before, change.After].map((text = '""') => JSON.parse(text) as string);
    const names = images.map(shortImage);
    return `Image of ${Name}: ${(names[0] === names[1] ? images : names).join(' -> ')}\n`;
  });
}
