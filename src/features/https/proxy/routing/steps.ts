import type { HttpHeaders, HttpPasswords, HttpPathChange, HttpRedirect, HttpStep } from '../../../../model/types.js';
import { requirePattern, TextTooLong } from './linear-pattern.js';
import { spelt } from './matcher.js';
import { Passwords, type Verdict } from './passwords.js';
import { locationHeader, locatorOf, redirectStatus } from './redirects.js';
import { normalisePath } from './request-target.js';
import type { RoutedRequest } from './routed-request.js';
import { subnetTest } from './subnets.js';

/** By lower-case name. An empty value removes the header; any other replaces it. */
export type HeaderChanges = Readonly<Record<string, string>>;

/** What the steps of a route have made of a request. Callers must not change it. */
export interface StepsOutcome {
  /** The proxy answers by itself. */
  answer?: { status: number; headers: Record<string, string>; body: string };
  /** To forward instead of the request's. */
  path?: string;
  /** Nothing was left of the path, and its slash is not the client's. */
  isPathEmpty?: boolean;
  requestHeaders?: HeaderChanges;
  responseHeaders?: HeaderChanges;
  /** Whose password was right. */
  user?: string;
}

export interface Steps {
  /** A promise only while a password is hashed; it never rejects. */
  run(request: RoutedRequest): StepsOutcome | Promise<StepsOutcome>;
}

/** Returns `before` if it has nothing to change, so that most requests allocate nothing. */
type Step = (request: RoutedRequest, before: StepsOutcome) => StepsOutcome | Promise<StepsOutcome>;

const untouched: StepsOutcome = Object.freeze({});

function answered(before: StepsOutcome, status: number, text: string, own: HeaderChanges = {}): StepsOutcome {
  const all = { ...before.responseHeaders, 'content-type': 'text/plain; charset=utf-8', ...own };
  const headers = Object.fromEntries(Object.entries(all).filter(([, value]) => value !== ''));
  return { ...before, answer: { status, headers, body: `${text}\n` } };
}

export function answering(status: number, text: string): Steps {
  return { run: () => answered(untouched, status, text) };
}

/** The reason is for the cluster's owner, not for its visitors. */
export const refused = answering(503, 'This route is not served.');

export const tooLong = answering(414, 'The URL is too long for a pattern of this route.');

/** `refused` if a step is not understood: it may be the one that protects. */
export function stepsOf(given: readonly HttpStep[]): Steps {
  let steps: Step[];
  try {
    steps = given.map(stepOf).map(withinBounds);
  } catch {
    return refused;
  }
  const runFrom = (
    first: number,
    request: RoutedRequest,
    before: StepsOutcome,
  ): StepsOutcome | Promise<StepsOutcome> => {
    let outcome = before;
    for (let at = first; at < steps.length && outcome.answer === undefined; at++) {
      const next = steps[at]!(request, outcome);
      if (next instanceof Promise) return next.then((after) => runFrom(at + 1, request, after));
      outcome = next;
    }
    return outcome;
  };
  return { run: (request) => runFrom(0, request, untouched) };
}

function withinBounds(step: Step): Step {
  return (request, before) => {
    try {
      return step(request, before);
    } catch (thrown) {
      if (thrown instanceof TextTooLong) return tooLong.run(request);
      throw thrown;
    }
  };
}

function stepOf(step: HttpStep): Step {
  if (step.Passwords) return passwordsStep(step.Passwords);
  if (step.Redirect) return redirectStep(step.Redirect);
  if (step.Headers) return headersStep(step.Headers);
  if (step.Path) return pathStep(step.Path);
  if (!step.Allowed) throw new Error('a step is of no known kind');
  const isAllowed = subnetTest(step.Allowed.Subnets);
  return ({ clientAddress }, before) => (isAllowed(clientAddress) ? before : answered(before, 403, 'Forbidden'));
}

function passwordsStep({ Users, Realm, RemovesHeader, UserHeader }: HttpPasswords): Step {
  const passwords = new Passwords(Users);
  const challenge = { 'www-authenticate': `Basic realm="${Realm.replace(/[^ -~]/g, '?').replace(/["\\]/g, '\\$&')}"` };
  const conclude = (verdict: Verdict, before: StepsOutcome): StepsOutcome => {
    if (verdict === 'wrong') return answered(before, 401, 'Unauthorized', challenge);
    if (verdict === 'busy')
      return answered(before, 429, 'Too many passwords wait to be checked.', { 'retry-after': '1' });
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

function redirectStep(redirect: HttpRedirect): Step {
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
function headersStep({ Request, Response, SecureResponse }: HttpHeaders): Step {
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

function pathStep({ Kind, Values }: HttpPathChange): Step {
  if (Kind === 'add') {
    const alone = spelt(`/${Values[0] ?? ''}`.replace(/^\/+/, '/'));
    const prefix = alone.replace(/\/$/, '');
    return (request, { isPathEmpty, ...before }) => ({
      ...before,
      path: isPathEmpty ? alone : prefix + (before.path ?? request.path),
    });
  }
  const finders = Values.map((value) => prefixFinder(Kind, value));
  return (request, before) => {
    const whole = before.path ?? request.path;
    const prefix = finders.map((find) => find(whole)).find(Boolean);
    if (!prefix) return before;
    const rest = whole.slice(prefix.length);
    const path = rest.startsWith('/') ? rest : `/${rest}`;
    // Of "/shop../admin" there remains "/../admin".
    if (normalisePath(path) !== path) return answered(before, 400, 'The path can be read in several ways.');
    const requestHeaders = { ...before.requestHeaders, 'x-forwarded-prefix': prefix };
    return { ...before, path, isPathEmpty: rest === '', requestHeaders };
  };
}

function prefixFinder(kind: string, value: string): (path: string) => string | undefined {
  if (kind === 'strip') {
    const prefix = spelt(value);
    return (path) => (path.startsWith(prefix) ? prefix : undefined);
  }
  if (kind !== 'strip-pattern') throw new Error(`a change of paths of the kind ${kind} is not known`);
  const pattern = requirePattern(value);
  return (path) => {
    const match = pattern(path).exec(path);
    return match?.index === 0 ? match[0] : undefined;
  };
}
