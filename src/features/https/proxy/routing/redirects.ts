import type { HttpRedirect } from '../../../../model/types.js';
import { requirePattern } from './linear-pattern.js';
import type { RoutedRequest } from './routed-request.js';

/** Where a request is sent; undefined if it goes on. `target`: its path, as earlier steps have left it, and its query. */
export type Locator = (
  request: Pick<RoutedRequest, 'scheme' | 'host' | 'authority'>,
  target: string,
) => string | undefined;

/** Each search may read all that follows, so their number is bounded. */
const replacements_max = 8;

/** Throws for a kind or a pattern that it does not understand. */
export function locatorOf({ Kind, Target: given, Pattern, Port }: HttpRedirect): Locator {
  const Target = Buffer.from(given).toString('latin1'); // as the request's bytes are
  if (Kind === 'scheme') {
    const port = Port === 0 ? '' : `:${Port}`;
    return ({ scheme, host, authority }, target) =>
      scheme === Target && authority.endsWith(port)
        ? undefined
        : `${Target}://${host.includes(':') ? `[${host}]` : host}${port}${target}`;
  }
  if (Kind === 'origin') return (_, target) => Target + target;
  if (Kind !== 'pattern') throw new Error(`a redirect of the kind ${Kind} is not known`);
  const pattern = requirePattern(Pattern, 'g');
  return ({ scheme, authority }, target) => {
    const url = `${scheme}://${authority}${target}`;
    const location = replaced(url, pattern(url), Target);
    return location === url ? undefined : location;
  };
}

/** As Go's ReplaceAllString, in which "$1x" names the group "1x", and no empty match follows directly on another match. */
export function replaced(text: string, pattern: RegExp, template: string): string {
  let [result, end, count] = ['', 0, 0];
  for (const match of text.matchAll(pattern)) {
    if (count > 0 && match[0] === '' && match.index === end) continue;
    const group = (name: string) => (/^\d+$/.test(name) ? match[Number(name)] : match.groups?.[name]) ?? '';
    result += text.slice(end, match.index);
    result += template.replace(/\$(?:\$|\{(\w+)\}|(\w+))/g, (all, braced, bare) =>
      all === '$$' ? '$' : group(braced ?? bare),
    );
    end = match.index + match[0].length;
    if (++count === replacements_max) break;
  }
  return result + text.slice(end);
}

/** With 301 and 302 clients may turn any request into a GET. */
export function redirectStatus(method: string, isPermanent: boolean): number {
  if (method === 'GET') return isPermanent ? 301 : 302;
  return isPermanent ? 308 : 307;
}

/** Escapes what a header cannot carry. Each character of `url` is a byte. */
export const locationHeader = (url: string) =>
  url.replace(/[^!-~]/g, (one) => `%${one.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`);
