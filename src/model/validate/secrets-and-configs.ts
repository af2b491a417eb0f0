import type { ConfigSpec, Driver, SecretSpec } from '../types.js';
import { checkOneOf, fail, failWith } from './check.js';
import { checkObjectLabels, checkObjectName } from './names.js';

/** Docker's limits: 500 KB a secret, 1000 KB a config. */
const secretLimit_bytes = 500 * 1024;
const configLimit_bytes = 1000 * 1024;

/** Throws `invalid-argument` with Docker's message, or `not-supported`. */
export function validateSecretSpec(spec: SecretSpec): void {
  checkObjectName('Spec.Name', spec.Name);
  checkObjectLabels('Spec', spec.Labels);
  checkTemplating('Spec.Templating', spec.Templating);
  if (spec.Driver) {
    fail('Spec.Driver', 'secret drivers are not supported; set Data instead', 'not-supported');
  }
  checkData('Spec.Data', 'secret', spec.Data, secretLimit_bytes);
}

export function validateConfigSpec(spec: ConfigSpec): void {
  checkObjectName('Spec.Name', spec.Name);
  checkObjectLabels('Spec', spec.Labels);
  checkTemplating('Spec.Templating', spec.Templating);
  checkData('Spec.Data', 'config', spec.Data, configLimit_bytes);
}

function checkTemplating(where: string, driver: Driver | null): void {
  if (driver) checkOneOf(`${where}.Name`, driver.Name, ['', 'golang']);
}

function checkData(where: string, kind: string, data: Uint8Array | string, limit_bytes: number): void {
  if (data.length === 0 || data.length >= limit_bytes) {
    failWith(`${kind} data must be larger than 0 and less than ${limit_bytes} bytes`, where);
  }
}
