import { isUtf8 } from 'node:buffer';
import { encodeFilters } from '../../../cli/base/client/filter.js';
import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { type FlagValues, textFlag, valueFlag } from '../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError } from '../../../cli/base/errors.js';
import { createProgressLines, silentLines } from '../../../cli/base/output/progress-lines.js';
import { parseDuration } from '../../../cli/base/output/units.js';
import { printWarnings } from '../../../cli/base/output/warnings.js';
import { checkStackName, stackFilter } from '../../../compose/names.js';
import type { DowntimeResult, Service } from '../../../model/api-types.js';
import { fileErrorMessage } from '../../../model/text-files.js';
import { detachFlag, noProgressFlag, timeoutFlag, waitOptionsOf } from '../../stacks/cli/apply/follow.js';
import { stackEndpoint } from '../../stacks/cli/apply/send.js';
import { waitForStack } from '../../stacks/cli/apply/wait.js';
import { endMaintenanceCommand, startCommand } from '../advice.js';

const poll_ms = 300;

const pageFlag = textFlag(
  'page',
  'HTML file that the stack keeps as its maintenance page; "" restores the built-in page',
  { kind: 'file' },
);
const retryAfterFlag = valueFlag(
  'retry-after',
  'duration',
  'Value of the Retry-After header of the maintenance page',
  (text) => {
    const seconds = Math.ceil(parseDuration(text) / 1e9);
    if (seconds < 1) throw new Error('must be at least 1s');
    return seconds;
  },
  { defaultText: 'the last value, or 1m' },
);

export const stackStop: CommandSpec = {
  usage: '[OPTIONS] STACK',
  flags: [detachFlag, pageFlag, noProgressFlag, retryAfterFlag],
  async run(context, values, [stack = '']) {
    await sendAction(context, values, stack, 'stop');
    if (!values.get(detachFlag)) await waitUntilStopped(context, stack, values.get(noProgressFlag));
    context.out.write(
      `Stack ${stack} is ${values.get(detachFlag) ? 'stopping' : 'stopped'}. To start it: ${startCommand(stack)}\n`,
    );
  },
};

const startingCommand = (action: string, verb: string): CommandSpec => ({
  usage: '[OPTIONS] STACK',
  flags: [detachFlag, noProgressFlag, timeoutFlag],
  async run(context, values, [stack = '']) {
    const { ServiceIDs = [], UpdatedServiceIDs = [] } = await sendAction(context, values, stack, action);
    context.out.write(`${verb} stack ${stack}\n`);
    if (values.get(detachFlag)) return;
    const unchanged = new Set(ServiceIDs.filter((id) => !UpdatedServiceIDs.includes(id)));
    await waitForStack(context, stack, ServiceIDs, { ...waitOptionsOf(values), unchanged });
  },
});

export const stackStart = startingCommand('start', 'Starting');
export const stackRestart = startingCommand('restart', 'Restarting');

export const stackMaintenance: CommandSpec = {
  usage: '[OPTIONS] on|off STACK',
  flags: [pageFlag, retryAfterFlag],
  async run(context, values, [mode = '', stack = '']) {
    if (mode !== 'on' && mode !== 'off')
      throw new CliError(`expected "on" or "off" before the name of the stack, not ${JSON.stringify(mode)}`);
    await sendAction(context, values, stack, `maintenance/${mode}`);
    const advice = mode === 'on' ? ` To end it: ${endMaintenanceCommand(stack)}` : '';
    context.out.write(`Maintenance mode of stack ${stack} is ${mode}.${advice}\n`);
  },
};

async function sendAction(
  context: CommandContext,
  values: FlagValues,
  stack: string,
  action: string,
): Promise<DowntimeResult> {
  checkStackName(stack);
  const path = values.get(pageFlag);
  const body = { Page: path && (await readPage(context, path)), RetryAfterSeconds: values.get(retryAfterFlag) };
  const result = await context.client.post<DowntimeResult>(stackEndpoint(stack, action), { body });
  printWarnings(context, result);
  return result;
}

async function readPage(context: CommandContext, path: string): Promise<string> {
  const content = await context.readFile(path).catch((thrown: unknown) => {
    throw new CliError(fileErrorMessage(path, thrown));
  });
  if (content.length === 0 || !isUtf8(content)) throw new CliError(`${path} must contain HTML in UTF-8`);
  return content.toString('utf8');
}

async function waitUntilStopped(context: CommandContext, stack: string, isQuiet = false): Promise<void> {
  const lines = isQuiet ? silentLines : createProgressLines(context.out);
  const query = { status: true, filters: encodeFilters([stackFilter(stack)]) };
  for (;;) {
    const services = await context.client.get<Service[]>('/services', { query });
    for (const { Spec, ServiceStatus } of services) {
      const text = ServiceStatus?.Downtime;
      if (text !== 'stopping' && text !== 'stopped')
        throw new CliError(`stack ${stack} was started again before it had stopped`);
      lines.show({ id: Spec?.Name ?? '', text });
    }
    if (services.every(({ ServiceStatus }) => ServiceStatus?.Downtime === 'stopped')) return;
    await context.sleep(poll_ms);
  }
}
