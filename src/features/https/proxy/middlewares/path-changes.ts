import type { HttpPathChange } from '../../../../model/types.js';
import { requirePattern } from '../routing/linear-pattern.js';
import { spelt } from '../routing/matcher.js';
import { replaced } from '../routing/redirects.js';
import { isSafeRewrite } from '../routing/request-target.js';

/** What the steps before have made of a request: a part of `StepsOutcome`. */
export interface Rewritten {
  path?: string;
  isPathEmpty?: boolean;
  requestHeaders?: Readonly<Record<string, string>>;
}

/** Keeps the other fields of `before`. Undefined if the new path would be ambiguous. */
type PathChange = (request: { path: string }, before: Rewritten) => Rewritten | undefined;

export function pathChangeOf({ Kind, Values }: HttpPathChange): PathChange {
  if (Kind === 'replace') return replacingStep(() => Values[0]);
  if (Kind === 'replace-pattern') {
    const pattern = requirePattern(Values[0]!, 'g');
    return replacingStep((path) =>
      path.search(pattern(path)) < 0 ? undefined : replaced(path, pattern(path), Values[1]!),
    );
  }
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
    if (!isSafeRewrite(path)) return undefined;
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

function replacingStep(replace: (path: string) => string | undefined): PathChange {
  return (request, before) => {
    const whole = before.path ?? request.path;
    const result = replace(whole);
    // Where nothing is replaced, a client must not claim otherwise.
    const requestHeaders = { 'x-replaced-path': '', ...before.requestHeaders };
    if (result === undefined) return { ...before, requestHeaders };
    const path = spelt(result.replace(/^\/*/, '/'));
    if (!isSafeRewrite(path)) return undefined;
    requestHeaders['x-replaced-path'] ||= whole;
    return { ...before, path, isPathEmpty: result === '', requestHeaders };
  };
}
