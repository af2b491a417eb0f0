import { type Explanation, explained, reason } from '../reasons/reasons.js';
import type { ProbeRequest, ProbeResult, Task } from '../types.js';

// What the results of Task.Probe mean. A result is an HTTP status, or one of these:

export const noResponse = 'no response';
export const redirectLoop = 'a redirect to the same URL';
/** Says nothing about the program: a firewall may block only its node. */
export const noConnection = 'no connection from its node';

/** What a program gives that listens before it has started, or a web server in front of one. */
export const mayBeStarting = (result: string): boolean => ['502', '503', '504', noResponse].includes(result);

/** 501 and 505 are how a working server declines a GET request. */
export const isServerError = (result: string): boolean => /^5(?!0[1-5])/.test(result);

export const isFailure = (result: string): boolean => isServerError(result) || mayBeStarting(result);

/** Whether the result is worth another attempt and a notice, whatever other tasks give. */
export const isSuspect = (result: string): boolean =>
  isFailure(result) || ['400', redirectLoop, noConnection].includes(result);

/** Whether a release may be at fault for the result. Logins (401, 403) and redirects never count. */
export function isBadResult(result: string, { FormerResult, IsGuess }: ProbeRequest): boolean {
  if (isFailure(result) || result === noConnection) return true;
  if (IsGuess || !/^[234]/.test(FormerResult) || ['400', '421'].includes(FormerResult)) return false;
  return result === '404' ? /^[23]/.test(FormerResult) : ['400', '421', redirectLoop].includes(result);
}

/** Whether a bad result proves nothing against the release. */
export function isExcused(result: string, { FormerResult }: ProbeRequest): boolean {
  const isUnknown = FormerResult === '' || FormerResult === noConnection;
  return isFailure(FormerResult) || result === noConnection || (result === noResponse && isUnknown);
}

/** The probe that keeps an open port of the task from receiving traffic; one that has failed comes first. */
export function pendingProbeOf({ Status }: Task): ProbeResult | undefined {
  const { Probe, Awaited = [] } = Status?.Listening ?? {};
  const pending = Probe?.Results.filter(({ Port }) => Awaited.includes(Port));
  return pending?.find(({ HasFailed }) => HasFailed) ?? pending?.[0];
}

/** The text follows the task's name. */
export function explainProbe({ Probe }: Task, { Label, Result: result }: ProbeResult): Explanation {
  const { URL: url = '/', FormerResult: former = '' } = Probe?.Requests.find((one) => one.Label === Label) ?? {};
  const shown = (one: string) => (/^\d/.test(one) ? `status ${one}` : one);
  const text = result
    ? `fails the request GET ${url} with ${shown(result)}${former && ` (previous version: ${shown(former)})`}`
    : `has not responded to GET ${url} yet`;
  return explained(text, reason('probe-failed', { url, result, former }));
}
