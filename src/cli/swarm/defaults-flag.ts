import { defaultsVersions, parseDefaultsVersion } from '../../model/defaults/versions.js';
import { valueFlag } from '../base/command-line/flag.js';
import type { CommandContext } from '../base/context.js';
import { CliError, type DaemonError, isUnknownToDaemon } from '../base/errors.js';

export const defaultsFlag = valueFlag(
  'defaults',
  'version',
  'Use the default settings of this Shoal version, such as "0.4"',
  (text) => (text === 'latest' ? text : parseDefaultsVersion(text)), // the daemon's latest may not be this client's
  { defaultText: '"latest"', values: ['latest', ...defaultsVersions], isShoalOnly: true },
);

/** An older daemon would ignore the version in a request, and report success. The next request meets any other error too, if it matters. */
export async function requireDefaultsVersions(context: CommandContext): Promise<void> {
  await context.client.get('/shoal/settings').catch((thrown) => refuseOldDaemon(context, thrown));
}

export function refuseOldDaemon({ client }: CommandContext, thrown: unknown): void {
  if (isUnknownToDaemon(thrown) && (thrown as DaemonError).code !== 'forbidden')
    throw new CliError(`${client.host} has no defaults versions: that needs Shoal 0.5.0 or newer`, { cause: thrown });
}
