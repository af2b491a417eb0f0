// The first manager of this version may have started without `shoal upgrade`. It cannot ask 0.5.0 then, so it looks at the state before it migrates.

import { usesHTTP } from '../../features/git-deploy/location.js';
import { routesWithWideLists } from '../../features/https/routes/cluster-sources.js';
import { httpRoutesOf } from '../../features/https/routes/http-routes.js';
import { ShoalError } from '../../model/errors.js';
import { dataPathAddressOf } from '../../model/network/data-path.js';
import { isLoopback, looksLikeIPv6 } from '../../model/network/ip.js';
import { requiresEncryption } from '../../model/network/node-encryption.js';
import { type ProxyEnvironment, readProxyVariable } from '../../model/network/proxy-settings.js';
import { abbreviatedList, nodeDisplayName } from '../../model/node/node-names.js';
import type { Node } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { type FormerSettingName, formerSettings, formerValueOf } from '../former-settings.js';
import { checkProxy, obstacle } from './check-settings.js';
import { commandToConfirm, isConfirmed } from './confirmations.js';

/** For each setting that has no safe migration: what its change could cut off in this cluster. */
const risks: [FormerSettingName, (view: View, environment: ProxyEnvironment) => string | undefined][] = [
  ['tunnel-sources', nodesBehindNAT],
  ['http-allow-lists', wideAllowLists],
  ['outbound-proxy', unusedProxy],
];

/** Undefined if the migration cannot cut off traffic, or the upgrade or the owner has confirmed it. */
export function refusalOfState(
  view: View,
  stateDirectory: string,
  environment: ProxyEnvironment = process.env,
): ShoalError | undefined {
  const found = risks.flatMap(([name, riskIn]) =>
    formerValueOf(name, view.cluster()!) === formerSettings[name].today ? [] : (riskIn(view, environment) ?? []),
  );
  if (found.length === 0 || isConfirmed(stateDirectory, 'cluster')) return undefined;
  return new ShoalError(
    'failed-precondition',
    obstacle(
      'the cluster was not upgraded, and is unchanged: the new version could cut off traffic.',
      ...found,
      'Start 0.5.0 on this node again. Then "shoal upgrade --all --check" of the new client tests this, and prints what to do.',
      'If that check has passed, or you accept the changes, confirm it on this node and start the daemon:',
      commandToConfirm(stateDirectory, 'cluster'),
    ),
  );
}

function isBehindNAT(node: Node): boolean {
  const [advertised, own = []] = [dataPathAddressOf(node), node.Description?.HostNetwork?.Addresses];
  if (advertised === '' || isLoopback(advertised) || looksLikeIPv6(advertised)) return false;
  return own.length > 0 && !own.includes(advertised);
}

function nodesBehindNAT(view: View): string | undefined {
  const names = [...view.list('Node')].filter(isBehindNAT).map(nodeDisplayName);
  if (names.length === 0 || view.count('Node') === 1 || requiresEncryption(view.cluster())) return undefined;
  return `The VXLAN tunnel would drop the packets of ${abbreviatedList(names)}, if NAT gives them another source than the advertised address.`;
}

function wideAllowLists(view: View): string | undefined {
  const names = new Set(routesWithWideLists(view, httpRoutesOf(view)).map(({ ServiceName }) => ServiceName));
  if (names.size === 0) return undefined;
  return `The IP allow lists of ${abbreviatedList([...names])} contain containers or nodes only by a wider subnet, and would lock them out.`;
}

function unusedProxy(view: View, environment: ProxyEnvironment): string | undefined {
  if (!['HTTP_PROXY', 'HTTPS_PROXY'].some((name) => readProxyVariable(environment, name))) return undefined;
  const callsOut =
    view.count('Receiver') + view.count('ImageCheck') > 0 ||
    [...view.list('GitSource')].some(({ Settings }) => usesHTTP(Settings!.URL)) ||
    view.cluster()!.Spec?.CAConfig?.ExternalCAs.length ||
    [...view.list('VolumeBackup')].some(({ Location }) => Location.startsWith('s3:')) ||
    httpRoutesOf(view).some(({ Certificates }) => Certificates.some(({ Issuer }) => Issuer === 'acme'));
  return callsOut ? `This daemon would begin to use its HTTP_PROXY and HTTPS_PROXY, so ${checkProxy}.` : undefined;
}
