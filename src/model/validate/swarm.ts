import type { CAConfig, SwarmSpec } from '../types.js';
import { checkLabels, checkNoControlCharacters, checkNotNegative, checkOneOf, fail, failWith } from './check.js';
import { validateLabels } from './labels.js';
import { checkObjectLabels } from './names.js';

const nanosecondsAnHour = 3600 * 1e9;

/** Throws `invalid-argument` that names the field. */
export function validateSwarmSpec(spec: SwarmSpec): void {
  if (spec.Name !== '' && spec.Name !== 'default') failWith('swarm spec must be named "default"', 'Spec.Name');
  checkObjectLabels('Spec', spec.Labels);
  validateLabels('Spec', 'cluster', spec.Labels);
  const history = spec.Orchestration?.TaskHistoryRetentionLimit;
  if (history !== undefined) checkNotNegative('Spec.Orchestration.TaskHistoryRetentionLimit', history);
  if ((spec.Dispatcher?.HeartbeatPeriod ?? 0) < 0) {
    failWith('heartbeat time period cannot be a negative duration', 'Spec.Dispatcher.HeartbeatPeriod');
  }
  const { ElectionTick: election = 0, HeartbeatTick: heartbeat = 0 } = spec.Raft ?? {};
  checkNotNegative('Spec.Raft.ElectionTick', election);
  checkNotNegative('Spec.Raft.HeartbeatTick', heartbeat);
  if (election > 0 && heartbeat > 0 && election <= heartbeat) {
    fail('Spec.Raft.ElectionTick', `${election} must be above HeartbeatTick (${heartbeat})`);
  }
  if (spec.CAConfig) checkCA('Spec.CAConfig', spec.CAConfig);
  if (spec.TaskDefaults?.LogDriver) {
    checkNoControlCharacters('Spec.TaskDefaults.LogDriver.Name', spec.TaskDefaults.LogDriver.Name);
    checkLabels('Spec.TaskDefaults.LogDriver.Options', spec.TaskDefaults.LogDriver.Options);
  }
}

function checkCA(where: string, config: CAConfig): void {
  const expiry = config.NodeCertExpiry;
  if (expiry !== 0 && expiry < nanosecondsAnHour) {
    failWith('minimum certificate expiry time is: 1h0m0s', `${where}.NodeCertExpiry`);
  }
  for (const [at, ca] of config.ExternalCAs.entries()) {
    checkOneOf(`${where}.ExternalCAs[${at}].Protocol`, ca.Protocol, ['', 'cfssl']);
    if (!URL.canParse(ca.URL) || new URL(ca.URL).protocol !== 'https:') {
      fail(`${where}.ExternalCAs[${at}].URL`, 'must be an https:// URL');
    }
    if (ca.CACert !== '' && !/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/.test(ca.CACert)) {
      fail(`${where}.ExternalCAs[${at}].CACert`, "must be the CA's certificate in PEM");
    }
  }
}
