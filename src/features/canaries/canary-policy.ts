import { serviceMode } from '../../model/service/service-mode.js';
import type { ServiceSpec } from '../../model/types.js';
import { parseDuration } from '../../model/units.js';
import { checkLabelGroup, checkOneOf, fail, quotedValue } from '../../model/validate/check.js';
import { type CanaryOption, canaryDefaults, canaryLabels, promotionModes } from './labels.js';

/** What the first tasks of an update have to prove. */
export interface CanaryPolicy {
  replicas: number;
  /** Of new connections, for all canaries together. */
  share_percent: number;
  duration_ms: number;
  /** How much larger their share of failed requests may be than that of the other tasks; from 0 to 1. */
  tolerance: number;
  minRequests: number;
  isManual: boolean;
}

/** Undefined without canaries. Malformed labels, which a former version may have stored, ask for none. */
export function canaryPolicyOf(spec: ServiceSpec | null): CanaryPolicy | undefined {
  if (spec?.Labels[canaryLabels.replicas] === undefined) return undefined;
  try {
    const policy = parseCanaryLabels('', spec);
    return policy.replicas > 0 ? policy : undefined;
  } catch {
    return undefined;
  }
}

/** Throws `invalid-argument` on a label `shoal.canary…` that is unknown, has a wrong value, or cannot take effect. */
export function validateCanaries(where: string, spec: ServiceSpec): void {
  if (checkLabelGroup(where, spec.Labels, canaryLabels, canaryLabels.replicas)) parseCanaryLabels(where, spec);
}

function parseCanaryLabels(where: string, { Labels, Mode }: ServiceSpec): CanaryPolicy {
  const path = (option: CanaryOption) => `${where}["${canaryLabels[option]}"]`;
  const text = (option: CanaryOption) => Labels[canaryLabels[option]] ?? canaryDefaults[option];
  const refuse = (option: CanaryOption, expected: string) =>
    fail(path(option), `${quotedValue(text(option))} is not valid; expected ${expected}`);
  const number = (option: CanaryOption, form: RegExp, max: number, expected: string) => {
    const value = Number.parseFloat(text(option));
    return form.test(text(option)) && value <= max ? value : refuse(option, expected);
  };
  if (serviceMode(Mode) !== 'replicated')
    fail(path('replicas'), `needs the mode replicated; this service is ${serviceMode(Mode)}`);
  checkOneOf(path('promote'), text('promote'), promotionModes);
  return {
    replicas: number('replicas', /^\d+$/, 100, 'a whole number from 0 to 100'),
    share_percent: number('share', /^\d+%?$/, 100, 'a whole percentage from 0% to 100%'),
    duration_ms: observationTime_ms(text('duration')) ?? refuse('duration', 'a duration such as 5m, at least 5s'),
    tolerance: number('tolerance', /^\d*\.?\d+%$/, 100, 'a percentage from 0% to 100%, such as 0.5%') / 100,
    minRequests: number('minRequests', /^\d+$/, Number.MAX_SAFE_INTEGER, 'a whole number, 0 or more'),
    isManual: text('promote') === 'manual',
  };
}

/** Nodes are asked for their counts every two seconds, so less than five would judge nothing. */
function observationTime_ms(text: string): number | undefined {
  try {
    const time_ms = parseDuration(text) / 1e6;
    return time_ms >= 5_000 ? time_ms : undefined;
  } catch {
    return undefined;
  }
}
