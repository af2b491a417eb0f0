import type { HttpHeaders, HttpPasswords, HttpPathChange, HttpRedirect, HttpStep } from '../../../../model/types.js';
import { aliasHeadersStep } from '../middlewares/alias-headers.js';
import { allowedHostsStep, allowedSourcesStep } from '../middlewares/allow-lists.js';
import { compressionStep } from '../middlewares/compression.js';
import { corsStep } from '../middlewares/cors.js';
import { errorPagesStep } from '../middlewares/error-pages.js';
import { forwardAuthStep } from '../middlewares/forward-auth.js';
import { pathChangeOf } from '../middlewares/path-changes.js';
import { bodyLimitStep, inFlightLimitStep, rateLimitStep } from '../middlewares/request-limits.js';
import {
  answered,
  type HeaderChanges,
  type RouteStep,
  type StepContext,
  type StepsOutcome,
} from '../middlewares/step.js';
import { TextTooLong } from './linear-pattern.js';
import { Passwords, type Verdict } from './passwords.js';
import { locationHeader, locatorOf, redirectStatus } from './redirects.js';
import type { RoutedRequest } from './routed-request.js';

export interface Steps {
  /** A promise only during authentication. Steps that depend on more than `request` throw without `context`. */
  run(request: RoutedRequest, context?: StepContext): StepsOutcome | Promise<StepsOutcome>;
}

const untouched: StepsOutcome = Object.freeze({});

export function answering(status: number, text: string): Steps {
  return { run: () => answered(untouched, status, text) };
}

/** The reason is for the cluster's owner, not for its visitors. */
export const refused = answering(503, 'This route is not served.');

export const tooLong = answering(414, 'The URL is too long for a pattern of this route.');

/** `refused` if a step is not understood: it may be the one that protects. */
export function stepsOf(given: readonly HttpStep[]): Steps {
  let steps: RouteStep[];
  try {
    steps = given.map(stepOf).map(withinBounds);
  } catch {
    return refused;
  }
  const runFrom = (
    first: number,
    request: RoutedRequest,
    before: StepsOutcome,
    context: StepContext,
  ): StepsOutcome | Promise<StepsOutcome> => {
    let outcome = before;
    for (let at = first; at < steps.length && !outcome.answer && !outcome.isTakenOver; at++) {
      const next = steps[at]!(request, outcome, context);
      if (next instanceof Promise) return next.then((after) => runFrom(at + 1, request, after, context));
      outcome = next;
    }
    return outcome;
  };
  return { run: (request, context) => runFrom(0, request, untouched, context!) };
}

function withinBounds(step: RouteStep): RouteStep {
  return (request, before, context) => {
    try {
      return step(request, before, context);
    } catch (thrown) {
      if (thrown instanceof TextTooLong) return tooLong.run(request);
      throw thrown;
    }
  };
}

function stepOf(step: HttpStep): RouteStep {
  if (step.Passwords) return passwordsStep(step.Passwords);
  if (step.Redirect) return redirectStep(step.Redirect);
  if (step.Compression) return compressionStep(step.Compression);
  if (step.Cors) return corsStep(step.Cors);
  if (step.ErrorPages) return errorPagesStep(step.ErrorPages);
  if (step.Headers) return headersStep(step.Headers);
  if (step.Path) return pathStep(step.Path);
  if (step.Allowed) return allowedSourcesStep({ ...step.Allowed, Source: null, Status: 403 });
  if (step.AllowedSources) return allowedSourcesStep(step.AllowedSources);
  if (step.AllowedHosts) return allowedHostsStep(step.AllowedHosts);
  if (step.AliasHeaders) return aliasHeadersStep(step.AliasHeaders);
  if (step.ForwardAuth) return forwardAuthStep(step.ForwardAuth);
  if (step.RateLimit) return rateLimitStep(step.RateLimit);
  if (step.InFlightLimit) return inFlightLimitStep(step.InFlightLimit);
  if (step.BodyLimit) return bodyLimitStep(step.BodyLimit);
  throw new Error('a step is of no known kind');
}

function passwordsStep({ Users, Realm, RemovesHeader, UserHeader }: HttpPasswords): RouteStep {
  const passwords = new Passwords(Users);
  const challenge = { 'www-authenticate': `Basic realm="${Realm.replace(/[^ -~]/g, '?').replace(/["\\]/g, '\\$&')}"` };
  const conclude = (verdict: Verdict, before: StepsOutcome): StepsOutcome => {
    if (verdict === 'wrong') return answered(before, 401, 'Unauthorized', challenge);
    if (verdict === 'busy')
      return answered(before, 429, 'Too many authentication attempts are in progress.', { 'retry-after': '1' });
    const requestHeaders: Record<string, string> = { ...before.requestHeaders };
    if (RemovesHeader) requestHeaders.authorization = '';
    if (UserHeader) requestHeaders[UserHeader.toLowerCase()] = Buffer.from(verdict.user).toString('latin1');
    return { ...before, requestHeaders, user: verdict.user };
  };
  return ({ headers: { authorization }, clientAddress }, before) => {
    const verdict = passwords.check(typeof authorization === 'string' ? authorization : '', clientAddress);
    return verdict instanceof Promise ? verdict.then((one) => conclude(one, before)) : conclude(verdict, before);
  };
}

function pathStep(given: HttpPathChange): RouteStep {
  const change = pathChangeOf(given);
  return (request, before) => change(request, before) ?? answered(before, 400, 'The request path is ambiguous.');
}

function redirectStep(redirect: HttpRedirect): RouteStep {
  const locate = locatorOf(redirect);
  return (request, before) => {
    const url = locate(request, (before.path ?? request.path) + request.query);
    if (url === undefined) return before;
    const location = locationHeader(url);
    return answered(before, redirectStatus(request.method, redirect.IsPermanent), `See ${location}`, { location });
  };
}

const byLowerCase = (headers: HeaderChanges): HeaderChanges =>
  Object.fromEntries(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]));

/** A request passes the steps forwards and its response backwards, so the last step has its way with the one, and the first with the other. */
function headersStep({ Request, Response, SecureResponse }: HttpHeaders): RouteStep {
  const requestHeaders = byLowerCase(Request);
  const ofScheme = {
    http: { requestHeaders, responseHeaders: byLowerCase(Response) },
    https: { requestHeaders, responseHeaders: byLowerCase({ ...Response, ...SecureResponse }) },
  };
  return ({ scheme }, before) => {
    if (before === untouched) return ofScheme[scheme];
    return {
      ...before,
      requestHeaders: { ...before.requestHeaders, ...requestHeaders },
      responseHeaders: { ...ofScheme[scheme].responseHeaders, ...before.responseHeaders },
    };
  };
}
