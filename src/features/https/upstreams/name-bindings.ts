import { matchesStack } from '../../../model/access/roles.js';
import type { HttpUpstreamName } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { mayName, tokenLimitsOver } from './authors.js';

/** Where a URL is written, and by whom. */
export interface UrlOrigin {
  /** Of the service, or `traefikFiles`. */
  name: string;
  stack: string;
  author: string;
  /** Those of the container that would have resolved it; undefined: unknown. */
  networks: readonly string[] | undefined;
}

/** A service or route that has the host of a URL. */
export interface NameHolder {
  stack: string;
  /** Whether the origin would find it, were it in another stack. */
  isInReach: boolean;
  /** The host is `STACK_NAME`, so the author has chosen the stack. */
  namesStack?: boolean;
}

/**
 * Decides which stack the host of a URL means. Any stack can give a service any alias, and so could take the place of another's authentication
 * server. So a host stays bound to the stack that had it first.
 */
export class NameBindings {
  /** Those that were asked for, as they are to be stored. */
  readonly used = new Map<string, HttpUpstreamName>();
  readonly #stored: ReadonlyMap<string, HttpUpstreamName>;

  constructor(private readonly view: View) {
    this.#stored = new Map(view.cluster()?.HttpUpstreams?.Names.map((name) => [name.Key, name]));
  }

  of({ name, stack, author }: UrlOrigin, host: string): HttpUpstreamName {
    const Key = JSON.stringify([stack, name, author, host]);
    const unbound = { Key, OriginStack: stack, Author: author, ExcludedStacks: [] };
    return this.used.getOrInsertComputed(Key, () => ({ ...(this.#stored.get(Key) ?? unbound), RouteIDs: [] }));
  }

  isNew({ Key }: HttpUpstreamName): boolean {
    return !this.#stored.has(Key);
  }

  /** The holders that the host means, which binds it to their stack. None if several other stacks have it. */
  choose<T extends NameHolder>(origin: UrlOrigin, binding: HttpUpstreamName, holders: readonly T[]): T[] {
    if (holders.some(({ stack }) => stack === origin.stack)) binding.Stack = origin.stack;
    if (binding.Stack === undefined) {
      const offers = holders.filter(({ stack, isInReach }) => isInReach && mayName(origin.author, stack));
      const untrusted = offers.filter(({ stack, namesStack }) => !namesStack && this.#hasOtherWriters(stack, origin));
      binding.ExcludedStacks = [...new Set([...binding.ExcludedStacks, ...untrusted.map(({ stack }) => stack)])];
      const named = offers.filter(({ namesStack }) => namesStack);
      const trusted = named.length > 0 ? named : offers.filter(({ stack }) => !binding.ExcludedStacks.includes(stack));
      if (new Set(trusted.map(({ stack }) => stack)).size === 1) binding.Stack = trusted[0]!.stack;
    }
    const ofStack = holders.filter(({ stack }) => stack === binding.Stack);
    return ofStack.some(({ isInReach }) => isInReach) ? ofStack.filter(({ isInReach }) => isInReach) : ofStack;
  }

  /** Whether a token may change the stack, but not the URL. */
  #hasOtherWriters(stack: string, origin: UrlOrigin): boolean {
    return tokenLimitsOver(this.view, stack).some((limit) => !matchesStack(limit, origin.stack));
  }
}
