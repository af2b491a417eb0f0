import { lookup } from 'node:dns/promises';
import { isIPv6 } from 'node:net';
import { isMissingRoute } from '../../../../model/network/dial.js';
import type { HttpChallenge } from '../../../../model/types.js';
import { askWeb } from '../../../../security/ask-web.js';
import { inSubnets, isPrivate } from '../../address-ranges.js';

const fetch_ms_max = 5_000;
const answer_bytes_max = 1_024;
const addresses_max = 8;

/** The way to a name. */
export interface NamePath {
  resolve(name: string): Promise<string[]>;
  /** Rejects unless the status is 200. */
  fetch(address: string, name: string, path: string): Promise<string>;
}

/** No cluster is reached there, but a cloud's metadata is. */
const isNeverFetched = inSubnets(
  ...['0.0.0.0/8', '169.254.0.0/16', '100.100.100.200/32', '224.0.0.0/3'],
  ...['::/128', 'fe80::/10', 'fd00:ec2::/32', 'ff00::/8'],
);

/**
 * See `AcmeAccess.checkPublicName`. Whoever may label a service chooses the name, and reads the finding. So no redirect is followed, and the finding has
 * nothing of an answer, not even whether there was one, and no private address but those of nodes.
 */
export async function checkPublicName(
  name: string,
  { Token, KeyAuthorization }: HttpChallenge,
  nodeAddresses: readonly string[],
  path: NamePath = namePath(80),
): Promise<string> {
  const addresses = (await path.resolve(name).catch(() => [])).slice(0, addresses_max);
  if (addresses.length === 0) return `${name} has no address in DNS. Add an A or AAAA record that points to a node`;
  const verdicts = await Promise.all(
    addresses.map(async (address) => {
      if (isNeverFetched(address)) return 'wrong';
      try {
        const text = await path.fetch(address, name, `/.well-known/acme-challenge/${Token}`);
        return text.trim() === KeyAuthorization ? 'right' : 'wrong';
      } catch (error) {
        return isMissingRoute(error) ? 'unknown' : 'wrong';
      }
    }),
  );
  const wrong = verdicts.includes('right') ? addresses.filter((_, at) => verdicts[at] === 'wrong') : addresses;
  if (wrong.length === 0) return '';
  const foreign = wrong.filter((address) => !nodeAddresses.includes(address));
  if (foreign.length === 0)
    return `${name} points to ${wrong.join(', ')}, where port 80 of the node does not serve the challenge. Open that port`;
  const shown = foreign.map((address) =>
    isPrivate(address) || isNeverFetched(address) ? 'a private address' : address,
  );
  return `${name} points to ${[...new Set(shown)].sort().join(', ')}, where this cluster does not respond on port 80. Point it to a node`;
}

export function namePath(port: number): NamePath {
  return {
    resolve: async (name) => (await lookup(name, { all: true })).map(({ address }) => address),
    async fetch(address, name, path) {
      const [url, headers] = [`http://${urlHost(address)}:${port}`, { host: urlHost(name) }];
      const request = { method: 'GET', url, headers, timeout_ms: fetch_ms_max, answer_bytes_max } as const;
      // No proxy, which might resolve the name again and bypass `isNeverFetched`. The cause has the code for `isMissingRoute`.
      const { status, body } = await askWeb(request, { path, proxy: null }).catch((error) =>
        Promise.reject(error.cause ?? error),
      );
      if (status !== 200) throw new Error(`status ${status}`);
      return body;
    },
  };
}

const urlHost = (host: string) => (isIPv6(host) ? `[${host}]` : host);
