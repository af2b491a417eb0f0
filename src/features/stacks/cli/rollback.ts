import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { integerFlag } from '../../../cli/base/command-line/flag.js';
import { dryRunFlag } from '../../../cli/base/output/dry-run.js';
import { checkStackName } from '../../../compose/names.js';
import { detachFlag, followDeployment, noProgressFlag, timeoutFlag } from './apply/follow.js';
import { previewsOf } from './apply/preview.js';
import { getHistory, sendDeployment, tryDeployment } from './apply/send.js';
import { printObjects } from './diff.js';

const toFlag = integerFlag('to', 'Number of the deployment in "shoal stack history"', {
  kind: 'uint',
  min: 1,
  defaultText: 'the one before the last',
});

export const stackRollback: CommandSpec = {
  usage: '[OPTIONS] STACK',
  flags: [detachFlag, dryRunFlag, noProgressFlag, toFlag, timeoutFlag],
  async run(context, values, [stack = '']) {
    checkStackName(stack);
    await getHistory(context, stack); // an older daemon is told from a deployment that is not there
    const request = { To: values.get(toFlag) };
    const dryRun = values.get(dryRunFlag);
    const result = await (dryRun ? tryDeployment : sendDeployment)(context, stack, 'rollback', request);
    if (dryRun !== 'json') {
      context.out.write(
        `${dryRun ? 'Would roll' : 'Rolling'} back stack ${stack} to deployment ${result.RolledBackTo}\n`,
      );
    }
    if (dryRun) printObjects(context, previewsOf(result), dryRun, true);
    else await followDeployment(context, stack, result, values);
  },
};
