import { parseHost } from '../../../cli/base/client/host-address.js';
import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { type FlagValues, textFlag } from '../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError, DaemonError } from '../../../cli/base/errors.js';
import { inspectFormatFlag, rendererOf } from '../../../cli/base/output/inspect.js';
import type { Diagnosis } from '../../../model/types.js';
import { countOf } from '../../../model/wording.js';
import { writeBugReport } from './bug-report.js';
import { formatDiagnosis } from './format-diagnosis.js';
import { diagnoseWithoutDaemon } from './without-daemon.js';

const nodeFlag = textFlag('node', 'Check only this node, and its connections to other nodes (managers only)', {
  values: 'node',
});
const reportFlag = {
  ...textFlag('report', 'Also write a bug report without secrets to FILE (default "shoal-report.json")'),
  kind: '',
  valueWhenBare: 'shoal-report.json',
};
const daemonFlagsFlag = textFlag(
  'daemon-flags',
  'Flags of "shoal daemon" to assume when it is not running (default SHOAL_FLAGS in /etc/default/shoal)',
);

/** systemd accepts connections for a daemon that cannot start, so only silence shows that. */
const ping_ms_max = 8_000;
/** A daemon that has just started holds requests for up to 10 s. */
const diagnosis_ms_max = 40_000;

/** Fails if there is a finding, or if a check could not be completed. */
export const doctorCommand: CommandSpec = {
  usage: '[OPTIONS] [FILE]',
  flags: [daemonFlagsFlag, inspectFormatFlag, nodeFlag, reportFlag],
  async run(context, values, [file]) {
    if (file !== undefined && !values.has(reportFlag))
      throw new CliError('a file name needs --report; to check one node, use --node', { exitCode: 125 });
    const render = await rendererOf(values, formatDiagnosis);
    const isLocal = process.platform === 'linux' && 'socketPath' in parseHost(context.client.host);
    const diagnosis = await diagnose(context, values, isLocal);
    diagnosis.Findings.sort((a, b) => Number(b.Severity === 'error') - Number(a.Severity === 'error'));
    context.out.write(`${render(diagnosis)}\n`);
    const reportFile = file ?? values.get(reportFlag);
    if (reportFile !== undefined) await writeBugReport(context, reportFile, diagnosis, isLocal);
    const { Findings, Checks } = diagnosis;
    if (Findings.length > 0) throw new CliError(`${countOf(Findings.length, 'problem')} found`);
    if (Checks.some(({ State }) => State === 'unknown')) throw new CliError('some checks could not be completed');
  },
};

async function diagnose(context: CommandContext, values: FlagValues, isLocal: boolean): Promise<Diagnosis> {
  const { client } = context;
  try {
    (await client.stream('/_ping', { version: '', timeout_ms: ping_ms_max })).resume();
    return await client.post('/shoal/doctor', { query: { node: values.get(nodeFlag) }, timeout_ms: diagnosis_ms_max });
  } catch (error) {
    // A Docker Engine does not know the path, and its errors have no code.
    const isRefusal = error instanceof DaemonError && (error.status !== 404 || error.code !== undefined);
    if (isRefusal || !(error instanceof CliError)) throw error;
    return diagnoseWithoutDaemon(context, error, isLocal, values.get(daemonFlagsFlag));
  }
}
