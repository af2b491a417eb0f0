import { ShoalError } from '../model/errors.js';
import { splitHostPort } from './addresses/node-addresses.js';
import type { DaemonOptions } from './options.js';

/**
 * Where metrics are served, from dockerd's option: `host:port`, or `:port` for all addresses; undefined: nowhere. Throws `invalid-argument` for
 * anything else.
 */
export function metricsAddress({ metricsAddress: given }: Pick<DaemonOptions, 'metricsAddress'>) {
  return parseListenAddress('metrics-addr', given, '127.0.0.1:9323');
}

/** The same for the dashboard. */
export function dashboardAddress({ dashboardAddress: given }: Pick<DaemonOptions, 'dashboardAddress'>) {
  return parseListenAddress('dashboard-addr', given, '10.0.0.1:8443');
}

function parseListenAddress(flag: string, given: string, example: string): { host: string; port: number } | undefined {
  if (given === '') return undefined;
  const complaint = `--${flag} ${JSON.stringify(given)}: must be HOST:PORT, such as ${example}`;
  const isEverywhere = given.startsWith(':');
  const { host, port } = splitHostPort(isEverywhere ? `0.0.0.0${given}` : given, 0, complaint);
  if (port === 0) throw new ShoalError('invalid-argument', complaint);
  return { host: isEverywhere ? '' : host, port };
}
