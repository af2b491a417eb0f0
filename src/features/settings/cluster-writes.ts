import type { ClusterEffects, ClusterRequest } from '../../api/objects/cluster-effects.js';
import { tunnelCollision } from '../../manager/ipam/tunnel-collisions.js';
import { isTaskWanted } from '../../manager/status/service-slots.js';
import { ShoalError } from '../../model/errors.js';
import { abbreviatedList } from '../../model/node/node-names.js';
import { hasReason } from '../../model/reasons/reasons.js';
import type { SwarmSpec } from '../../model/types.js';
import { formatSpan } from '../../model/units.js';
import { quotedValue } from '../../model/validate/check.js';
import type { View } from '../../store/view.js';
import { httpRoutesOf } from '../https/routes/http-routes.js';
import { backupLabels } from '../volume-data/backups/labels.js';
import { describeSetting, settingRows } from './settings.js';

/** What the owner must check before the setting gets this value, as whole sentences; undefined if nothing depends on the present one. */
type Preparation = (view: View, value: string, now_ms: number) => string | undefined;

const preparations: Readonly<Record<string, Preparation>> = {
  'http-proxy-subnet': trustedProxies,
  'http-internal-dns': internalHosts,
  'volume-on-loss': waitingForData,
  'volume-backup-timeout': slowBackups,
};

/** Refuses a change that needs preparation, unless the request names the setting in `Confirm`. */
export function settingsEffects(
  view: View,
  { Labels }: SwarmSpec,
  _isDryRun: boolean,
  { api, body }: ClusterRequest,
): ClusterEffects {
  const confirmed = body.strings('Confirm');
  const unknown = confirmed.find((name) => !settingRows().some(({ flag }) => flag === name));
  if (unknown !== undefined) {
    throw new ShoalError(
      'invalid-argument',
      `cannot confirm ${quotedValue(unknown)}: expected the name of a setting from "shoal swarm settings"`,
    );
  }
  const warnings: string[] = [];
  for (const row of settingRows()) {
    const { Name, Value, Source } = describeSetting(row, Labels);
    if (Value === describeSetting(row, view.cluster()?.Spec?.Labels ?? {}).Value) continue;
    const preparation = preparations[Name]?.(view, Value, api.clock.now());
    if (preparation === undefined) continue;
    if (!confirmed.includes(Name)) {
      const command = `shoal swarm update --${Name} ${Source === 'flag' ? Value : '""'} --confirm ${Name}`;
      throw new ShoalError('failed-precondition', `${Name} was not changed. ${preparation} Then run: ${command}`);
    }
    warnings.push(`${Name}: ${preparation}`);
  }
  return { changes: [], warnings };
}

/** Throws for a subnet that is in use, which no confirmation makes work. */
function trustedProxies(view: View, value: string): string | undefined {
  const collision = tunnelCollision(value, view);
  if (collision) {
    throw new ShoalError(
      'invalid-argument',
      `http-proxy-subnet was not changed: ${value} is ${collision}, so HTTP requests could fail. Choose a free subnet with --http-proxy-subnet.`,
    );
  }
  if (httpRoutesOf(view).length === 0) return undefined;
  return `If an application or its firewall has a list of trusted proxies, add ${value === 'off' ? "the nodes' addresses" : value} to it.`;
}

function internalHosts(view: View, value: string): string | undefined {
  const routes = httpRoutesOf(view);
  if (value === 'off' && routes.length > 0)
    return 'Containers will resolve the hostnames of routes by external DNS. List those that they cannot reach that way in --http-internal-hosts.';
  if (!routes.some(({ Steps }) => Steps.some((step) => step.Allowed || step.AllowedSources))) return undefined;
  return 'Containers will reach routes from other addresses. Check that the IP allow lists admit the containers that need them.';
}

function waitingForData(view: View, value: string): string | undefined {
  const waiting = [...view.list('Task')].filter(
    (task) =>
      isTaskWanted(task) &&
      hasReason(task.Status, 'volume-node', 'volume-missing', 'volume-unconfirmed', 'volume-empty'),
  );
  if (value === 'wait' || waiting.length === 0) return undefined;
  const names = abbreviatedList([...new Set(waiting.map(({ ServiceName }) => ServiceName))]);
  return `Tasks of ${names} wait for their data, and may start with an empty or older volume. "shoal status" shows how to recover the data.`;
}

function slowBackups(view: View, value: string, now_ms: number): string | undefined {
  const limit_ms = backupLabels.defaultTimeout.parse(value);
  if (limit_ms === 0) return undefined;
  for (const { ServiceName, LastGood, Run } of view.list('VolumeBackup')) {
    if (backupLabels.timeout.read(view.byName('Service', ServiceName)?.Spec?.Labels) !== undefined) continue;
    const slow_ms = [LastGood ?? [], Run ?? []]
      .flat()
      .map(({ StartedAt, EndedAt }) => (Date.parse(EndedAt) || now_ms) - Date.parse(StartedAt))
      .find((took_ms) => took_ms > limit_ms);
    if (slow_ms !== undefined)
      return `The backup of ${ServiceName} has taken ${formatSpan(slow_ms)}. Give the service its own --volume-backup-timeout.`;
  }
  return undefined;
}
