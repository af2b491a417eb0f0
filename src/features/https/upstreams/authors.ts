import type { ServiceRules } from '../../../manager/services/service-rules.js';
import { matchesStack } from '../../../model/access/roles.js';
import type { Service, ServiceSpec } from '../../../model/types.js';
import type { View } from '../../../store/view.js';

// The proxy runs in the host's network and reaches every task, so what a URL may mean depends on who wrote it. That is recorded with the service:
// a check of the write alone would not do, since what a name means can change afterwards.

/** The authors of URLs. Any other is the pattern of the stacks to which a token is limited, which has no blank. */
export const anAdmin = 'an admin';
export const anOperator = 'an operator';

export type UrlPurpose = 'forward-auth' | 'server';
type Labelled = Partial<ServiceSpec> | null | undefined;

const urlLabel = /^(?:traefik|shoal)\.http\..*(?:(forward-auth|forwardauth\.address)|\.url)$/is;
/** The authors of URLs that a service no longer has are kept for rollbacks of its stack. */
const former_max = 20;

/** The URLs in a service's labels, by `PURPOSE URL`. One that an admin gave for authentication must not become a server, which gets any path. */
export function labelledUrlsOf(spec: Labelled): Map<string, string> {
  const labels = [spec?.TaskTemplate?.ContainerSpec?.Labels, spec?.Labels].flatMap((one) => Object.entries(one ?? {}));
  return new Map(
    labels.flatMap(([name, url]) => {
      const match = urlLabel.exec(name);
      return match ? [[useOf(match[1] ? 'forward-auth' : 'server', url), url]] : [];
    }),
  );
}

const useOf = (purpose: UrlPurpose, url: string) => `${purpose} ${url.trim()}`;

export const urlAuthorRules: ServiceRules = {
  created: (service, { view, isRestored }) => withUrlAuthors(view, undefined, service, isRestored),
  updated: (after, { view, before, given, isRestored }) => withUrlAuthors(view, before, after, !given || isRestored),
};

/** Records the caller, whose `view` it is, as the author of the URLs that a write adds. */
function withUrlAuthors(view: View, before: Service | undefined, after: Service, isRollback = false): Service {
  const uses = labelledUrlsOf(after.Spec);
  if (uses.size === 0) return after;
  const caller = view.stackLimit === undefined ? anAdmin : view.stackLimit || anOperator;
  const [had, previous] = [labelledUrlsOf(before?.Spec), labelledUrlsOf(after.PreviousSpec)];
  const known = before?.UrlAuthors?.ByUse ?? {};
  const kept = Object.entries(known).filter(
    ([use], at, all) => uses.has(use) || previous.has(use) || at >= all.length - former_max,
  );
  // Who rolls back has not written the URL, and does not vouch for it.
  const isWritten = (use: string) => !had.has(use) && !(isRollback && (use in known || caller === anAdmin));
  const added = [...uses.keys()].filter(isWritten).map((use) => [use, caller]);
  return { ...after, UrlAuthors: { ByUse: Object.fromEntries([...kept, ...added]) } };
}

/** The patterns of the limited tokens that may change the stack. */
export function tokenLimitsOver(view: View, stack: string): string[] {
  return [...view.list('AccessToken')].flatMap(({ Spec }) =>
    Spec && Spec.Role !== 'view' && matchesStack(Spec.Stack, stack) ? Spec.Stack : [],
  );
}

/** A URL whose author is unknown counts as an admin's, unless a limited token may have written it. */
const presumedAuthor = (view: View, stack: string) => (tokenLimitsOver(view, stack).length > 0 ? stack : anAdmin);

type Authors = Readonly<Record<string, string>>;

export function authorOf(view: View, stack: string, known: Authors | undefined, purpose: UrlPurpose, url: string) {
  return known?.[useOf(purpose, url)] ?? presumedAuthor(view, stack);
}

/** Undefined if all URLs have an author. A presumed one must be stored, or it would change when a token is created or removed. */
export function withPresumedAuthors(view: View, stack: string, known: Authors | undefined, specs: Labelled[]) {
  const unknown = specs.flatMap((spec) => [...labelledUrlsOf(spec).keys()]).filter((use) => !known?.[use]);
  if (unknown.length === 0) return undefined;
  const author = presumedAuthor(view, stack);
  return { ...known, ...Object.fromEntries(unknown.map((use) => [use, author])) };
}

export const mayName = (author: string, stack: string) =>
  author === anAdmin || author === anOperator || matchesStack(author, stack);
