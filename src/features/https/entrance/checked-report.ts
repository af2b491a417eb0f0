import { ShoalError } from '../../../model/errors.js';
import type { ControlReport } from '../process/control-messages.js';
import { proxyLimitationCodes } from '../proxy/configuration.js';

type Check = (value: unknown) => boolean;

const text: Check = (value) => typeof value === 'string' && value.length <= 4096;
const amount: Check = (value) => Number.isFinite(value) && (value as number) >= 0;
const flag: Check = (value) => typeof value === 'boolean';
const optional =
  (check: Check): Check =>
  (value) =>
    value === undefined || value === null || check(value);
const listOf =
  (check: Check): Check =>
  (value) =>
    Array.isArray(value) && value.every(check);
const shape =
  (fields: Record<string, Check>): Check =>
  (value) =>
    typeof value === 'object' &&
    value !== null &&
    !Array.isArray(value) &&
    Object.entries(fields).every(([name, check]) => check(Reflect.get(value, name)));

const limitation = optional(shape({ reason: text, subjects: listOf(text) }));

const isReport = shape({
  answers: optional(amount),
  error: optional(text),
  webhookID: optional(text),
  status: optional(
    shape({
      identity: optional(shape({ build: text, role: text, address: text, plainPort: amount, securePort: amount })),
      isRetiring: flag,
      failedPorts: listOf(shape({ port: amount, code: text })),
      drainingTasks: listOf(text),
      limitations: optional(shape(Object.fromEntries(proxyLimitationCodes.map((code) => [code, limitation])))),
    }),
  ),
  traffic: optional(
    shape({
      tasks: listOf(
        shape({ ServiceID: text, TaskID: text, Requests: amount, Failed: amount, OpenConnections: amount }),
      ),
      awaited: listOf(text),
      hosts: listOf(shape({ host: text, serviceID: text, answers: listOf(amount), duration_s: amount })),
    }),
  ),
  log: optional(
    shape({
      access: listOf(text),
      messages: listOf(text),
      dropped: amount,
      destinations: shape({ daemonLog: flag, archive: flag }),
    }),
  ),
});

/** The process faces the public, and the daemon is root: it takes nothing from there unchecked. Throws if the message is no report. */
export function checkedReport(message: unknown): ControlReport {
  if (!isReport(message)) throw new ShoalError('invalid-argument', 'the HTTP proxy process sent an invalid report');
  return message as ControlReport;
}
