import { encode } from '../encoding/codec.js';
import { isIngressPort } from '../service/published-ports.js';
import { isJob, tasksMax } from '../service/service-mode.js';
import type { EndpointSpec, ServiceMode, ServiceSpec, UpdateConfig } from '../types.js';
import {
  checkNoControlCharacters,
  checkOneOf,
  checkRange,
  fail,
  failWith,
  quotedValue,
  unquotedValue,
} from './check.js';
import { validateServiceLabels } from './labels.js';
import { checkObjectLabels, checkServiceName } from './names.js';
import { checkNetworkAttachments, checkTaskTemplate } from './task.js';

/** Room for a spec in a Raft entry. Larger data belongs into a config. */
const specLimit_bytes = 1024 * 1024;

/** Throws `invalid-argument` or `not-supported`, with the path of the first field that is wrong. */
export function validateServiceSpec(spec: ServiceSpec): void {
  checkServiceName('Spec.Name', spec.Name);
  checkObjectLabels('Spec', spec.Labels);
  if (!spec.TaskTemplate) failWith('mismatched Runtime and *Spec fields', 'Spec.TaskTemplate.ContainerSpec');
  checkTaskTemplate('Spec.TaskTemplate', spec.TaskTemplate);
  checkNetworkAttachments('Spec.Networks', spec.Networks);
  if (spec.Mode) checkMode('Spec.Mode', spec.Mode);
  const hasJobMode = isJob(spec.Mode);
  for (const [field, actions] of [
    ['UpdateConfig', ['', 'pause', 'continue', 'rollback']],
    ['RollbackConfig', ['', 'pause', 'continue']],
  ] as const) {
    const config = spec[field];
    if (!config) continue;
    if (hasJobMode) {
      failWith(`Jobs may not have ${field === 'UpdateConfig' ? 'an update' : 'a rollback'} config`, `Spec.${field}`);
    }
    checkUpdateConfig(`Spec.${field}`, config, actions);
  }
  if (hasJobMode && spec.TaskTemplate.RestartPolicy?.Condition === 'any') {
    fail(
      'Spec.TaskTemplate.RestartPolicy.Condition',
      'a job runs to completion; "any" is not allowed, expected one of none, on-failure',
    );
  }
  if (spec.EndpointSpec) checkEndpoint('Spec.EndpointSpec', spec.EndpointSpec);
  validateServiceLabels('Spec', spec);
  const size = encode('ServiceSpec', spec).length;
  if (size > specLimit_bytes) fail('Spec', `${size} bytes are above the limit of ${specLimit_bytes} bytes per service`);
}

function checkMode(where: string, mode: ServiceMode): void {
  const given = [mode.Replicated, mode.Global, mode.ReplicatedJob, mode.GlobalJob].filter((one) => one);
  if (given.length > 1) failWith('must specify only one service mode', where);
  const counts: readonly (readonly [string, number | undefined])[] = [
    ['Replicated.Replicas', mode.Replicated?.Replicas],
    ['ReplicatedJob.MaxConcurrent', mode.ReplicatedJob?.MaxConcurrent],
    ['ReplicatedJob.TotalCompletions', mode.ReplicatedJob?.TotalCompletions],
  ];
  for (const [field, count] of counts) {
    if (count !== undefined && count > tasksMax) {
      fail(`${where}.${field}`, `${count} is above the limit of ${tasksMax} tasks per service`);
    }
  }
}

function checkUpdateConfig(where: string, config: UpdateConfig, actions: readonly string[]): void {
  if (config.Delay < 0) failWith('TaskSpec: update-delay cannot be negative', `${where}.Delay`);
  if (config.Monitor < 0) failWith('TaskSpec: update-monitor cannot be negative', `${where}.Monitor`);
  if (config.MaxFailureRatio < 0 || config.MaxFailureRatio > 1) {
    failWith('TaskSpec: update-maxfailureratio cannot be less than 0 or bigger than 1', `${where}.MaxFailureRatio`);
  }
  checkOneOf(
    `${where}.FailureAction`,
    config.FailureAction,
    actions,
    `unrecognized update failure action ${unquotedValue(config.FailureAction)}`,
  );
  const words = `unrecognized update order ${unquotedValue(config.Order)}`;
  checkOneOf(`${where}.Order`, config.Order, ['', 'stop-first', 'start-first'], words);
}

function checkEndpoint(where: string, endpoint: EndpointSpec): void {
  checkOneOf(
    `${where}.Mode`,
    endpoint.Mode,
    ['', 'vip', 'dnsrr'],
    `invalid resolution mode: ${quotedValue(endpoint.Mode)}`,
  );
  const published = new Set<string>();
  for (const [at, port] of endpoint.Ports.entries()) {
    const path = `${where}.Ports[${at}]`;
    checkNoControlCharacters(`${path}.Name`, port.Name);
    checkOneOf(`${path}.Protocol`, port.Protocol, ['', 'tcp', 'udp', 'sctp']);
    checkOneOf(`${path}.PublishMode`, port.PublishMode, ['', 'ingress', 'host']);
    checkRange(`${path}.TargetPort`, port.TargetPort, 1, 65535);
    checkRange(`${path}.PublishedPort`, port.PublishedPort, 0, 65535);
    const isIngress = isIngressPort(port);
    if (isIngress && endpoint.Mode === 'dnsrr') {
      failWith("EndpointSpec: port published with ingress mode can't be used with dnsrr mode", path);
    }
    if (isIngress && port.Protocol === 'sctp') {
      fail(`${path}.Protocol`, 'sctp is not supported in ingress mode; use host', 'not-supported');
    }
    if (port.PublishedPort === 0) continue;
    const key = `${port.Protocol || 'tcp'}/${port.PublishedPort}`;
    if (published.has(key)) failWith('EndpointSpec: duplicate published ports provided', path);
    published.add(key);
  }
}
