import { parseBytes, parseCpus, parseDuration } from '../model/units.js';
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

/** Compose knows days and weeks too. */
export const duration = transform(string, (text) => {
  const inHours = (_: string, amount: string, unit: string) => `${Number(amount) * (unit === 'w' ? 168 : 24)}h`;
  try {
    return parseDuration(text.replace(/(?<!\d)(\d+(?:\.\d*)?|\.\d+)([dw])/g, inHours));
  } catch {
    return parseDuration(text); // for an error with the text of the file
  }
});
/** -1 is no limit, like 0. */
export const bytes = transform(stringOrNumber, (text) =>
  text === '-1' ? 0 : parseBytes(text.replace(/^[\d.]+e[-+]?\d+/i, (amount) => Number(amount).toFixed(9))),
);
/** Validated, but kept as text. A billionth is the smallest unit. */
export const cpus = transform(stringOrNumber, (written) => {
  const processors = written.replace(/^(\d*\.\d{9})\d+$/, '$1');
  if (processors !== '') parseCpus(processors);
  return processors;
});

/** Compose takes the words of `restart` here too. */
const restartConditions = new Map([
  ['no', 'none'],
  ['always', 'any'],
  ['unless-stopped', 'any'],
]);
const condition = transform(string, (word) => restartConditions.get(word) ?? word);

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
  restart_policy: object({ condition, delay: duration, max_attempts: integer, window: duration }),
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
