import { formatIP, parseIP } from '../../../model/network/ip.js';

const nameForm = /^(?:(?!-)[a-z\d_-]{1,63}(?<!-)(?:\.(?!$)|$))+$/;

/** As clients send it: lower-case ASCII without a final dot, or an address without brackets. Undefined for anything else. */
export function canonicalHost(text: string): string | undefined {
  const address = parseIP(text.replace(/^\[(.*:.*)\]$/, '$1'));
  if (address !== undefined) return formatIP(address);
  const star = text.startsWith('*.') ? '*.' : '';
  const given = text.slice(star.length);
  if (/[\s/\\:@?#%]/.test(given) || !URL.canParse(`http://${given}`)) return undefined;
  const name = new URL(`http://${given}`).hostname.replace(/\.$/, '');
  // A URL takes "1.2.3" and "0x7f" for addresses.
  return nameForm.test(name) && name.length <= 253 && parseIP(name) === undefined ? star + name : undefined;
}

export const isWildcard = (host: string) => host.startsWith('*.');

/** The wildcard that stands for a name. */
export function wildcardOf(host: string): string | undefined {
  const dot = host.indexOf('.');
  return dot > 0 ? `*${host.slice(dot)}` : undefined;
}

/** Whether no public authority would certify it: an address, a single label, or a name below a domain that is not delegated. */
export function isInternalHost(host: string): boolean {
  const isReserved = /\.(?:internal|test|local|localhost|localdomain|example|invalid|lan|home|corp|home\.arpa)$/;
  return !host.includes('.') || isReserved.test(host) || parseIP(host) !== undefined;
}
