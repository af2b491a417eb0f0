import { parseBytes, parseCpus, parseDuration } from '../../base/output/units.js';
import {
  array,
  boolean,
  integer,
  keyValues,
  number,
  object,
  plainValue,
  shortOrLong,
  string,
  stringOrNumber,
  transform,
} from './validators.js';

// The sections `deploy` and `healthcheck` of a service.

export const duration = transform(string, parseDuration);
export const bytes = transform(stringOrNumber, parseBytes);
/** Validated, but kept as text. */
const cpus = transform(stringOrNumber, (processors) => {
  if (processors !== '') parseCpus(processors);
  return processors;
});

const updateFields = {
  parallelism: integer,
  delay: duration,
  failure_action: string,
  monitor: duration,
  max_failure_ratio: number,
  order: string,
};

export const deploy = object({
  mode: string,
  replicas: integer,
  labels: keyValues(),
  update_config: object({ ...updateFields, canaries: integer }),
  rollback_config: object(updateFields),
  endpoint_mode: string,
  resources: object({
    limits: object({ cpus, memory: bytes, pids: integer }),
    reservations: object({
      cpus,
      memory: bytes,
      generic_resources: array(object({ discrete_resource_spec: object({ kind: string, value: number }) })),
      devices: array(plainValue),
    }),
  }),
  restart_policy: object({ condition: string, delay: duration, max_attempts: integer, window: duration }),
  placement: object({
    constraints: array(string),
    preferences: array(object({ spread: string })),
    max_replicas_per_node: integer,
  }),
});

export const healthcheck = object({
  disable: boolean,
  test: shortOrLong((value, fieldPath) => ['CMD-SHELL', string(value, fieldPath)], array(string)),
  interval: duration,
  timeout: duration,
  start_period: duration,
  start_interval: duration,
  retries: integer,
});
