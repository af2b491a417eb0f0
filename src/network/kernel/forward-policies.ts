import { messageOf } from '../../model/errors.js';
import { type AddressFamily, contains, formatBlock, parseIP } from '../../model/network/ip.js';
import { segmentsOf, subnetsOf } from '../../model/network/subnets.js';
import type { Runtime } from '../../model/runtime.js';
import type { Network } from '../../model/types.js';
import { runBatch } from '../overlay/apply-tunnel.js';
import type { KernelTools } from '../tools/kernel-tools.js';
import { formatMark } from '../tools/nft-ruleset.js';
import { acceptMark, markMask } from './identifiers.js';

// What isolates networks while another program has deleted our nftables rules (`nft flush ruleset`), until they are restored: policies of the kernel's
// IPsec (xfrm), which no firewall flushes. They drop packets that this node forwards into overlay networks or out of internal ones, unless our rules
// have marked them (chain `admit`). Policies see the addresses from before DNAT, so published ports pass without a mark.

/** The first byte marks a policy as ours, as for those of encrypted networks (encryption/xfrm-config.ts), which have other priorities. */
const priorities = { allow: 0x53000010, block: 0x53000011 };

/** A policy for forwarded packets, in the syntax of `ip xfrm policy`. */
export interface ForwardPolicy {
  selector: string;
  /** It is for packets to this node instead. */
  isInput?: true;
  /** Of packets; '' for any. */
  mark: string;
  action: keyof typeof priorities;
}

export const admittedMark = `mark ${formatMark(acceptMark)} mask ${formatMark(markMask)}`;

const anyAddress = { 4: '0.0.0.0/0', 6: '::/0' } as const;

/** The policies for the networks on this node, and for the IPv4 addresses of its tasks. Pure. */
export function forwardPolicies(
  localNetworks: readonly Network[],
  taskAddresses: readonly string[],
  families: readonly AddressFamily[],
): ForwardPolicy[] {
  const policies: ForwardPolicy[] = [];
  const overlays = localNetworks.flatMap((network) => subnetsOf(network));
  const otherTasks = taskAddresses.filter(
    (address) => !overlays.some(({ block }) => contains(block, parseIP(address)!)),
  );
  for (const family of families) {
    const any = anyAddress[family];
    const add = (action: ForwardPolicy['action'], from: string, to: string) =>
      policies.push({ selector: `src ${from} dst ${to}`, mark: '', action });
    for (const network of localNetworks) {
      const subnets = segmentsOf(network).flatMap(({ ipv4, ipv6 }) => {
        const subnet = family === 4 ? ipv4 : ipv6;
        return subnet === undefined ? [] : [formatBlock(subnet.block)];
      });
      for (const subnet of subnets) {
        for (const other of subnets) add('allow', subnet, other);
        add('block', any, subnet);
        if (network.Spec?.Internal) add('block', subnet, any);
      }
    }
    if (family === 4) for (const address of otherTasks) add('block', any, `${address}/32`);
    if (policies.some(({ selector }) => selector.includes(any))) {
      policies.push({ selector: `src ${any} dst ${any}`, mark: admittedMark, action: 'allow' });
    }
  }
  return policies;
}

const identityOf = ({ selector, isInput, mark }: ForwardPolicy) =>
  `${selector} dir ${isInput ? 'in' : 'fwd'}${mark === '' ? '' : ` ${mark}`}`;

/** Lines for `ip -batch -`. Those that allow come first, so that nothing is dropped meanwhile that both configurations accept. */
export function forwardPolicyCommands(desired: readonly ForwardPolicy[], actual: readonly ForwardPolicy[]): string[] {
  const found = new Map(actual.map((policy) => [identityOf(policy), policy.action]));
  const kept = new Set(desired.map(identityOf));
  const stale = actual.filter((policy) => !kept.has(identityOf(policy)));
  const missing = desired.filter((policy) => found.get(identityOf(policy)) !== policy.action);
  const of = (policies: readonly ForwardPolicy[], action: ForwardPolicy['action']) =>
    policies.filter((policy) => policy.action === action);
  const remove = (policy: ForwardPolicy) => `xfrm policy delete ${identityOf(policy)}`;
  const update = (policy: ForwardPolicy) =>
    `xfrm policy update ${identityOf(policy)} priority ${priorities[policy.action]} action ${policy.action}`;
  return [
    ...of(missing, 'allow').map(update),
    ...of(missing, 'block').map(update),
    ...of(stale, 'block').map(remove),
    ...of(stale, 'allow').map(remove),
  ];
}

/** Our policies in the output of `ip xfrm policy list`, which has no JSON form. */
export function parseForwardPolicies(text: string): ForwardPolicy[] {
  return text.split(/\n(?=src )/).flatMap((entry): ForwardPolicy[] => {
    const selector = /^src \S+ dst \S+(?: proto \S+(?: dport \d+)?)?/.exec(entry)?.[0];
    const priority = Number(/\tdir (?:fwd|in) .*\bpriority (\d+)/.exec(entry)?.[1]);
    const action = priority === priorities.allow ? 'allow' : 'block';
    if (selector === undefined || priority !== priorities[action]) return [];
    const [, value, mask] = /\tmark (\w+)\/(\w+)/.exec(entry) ?? [];
    const mark = value === undefined ? '' : `mark ${formatMark(Number(value))} mask ${formatMark(Number(mask))}`;
    return [{ selector, mark, action, ...(entry.includes('\tdir in ') && { isInput: true }) }];
  });
}

/** Keeps the policies in the kernel in sync. */
export class ForwardPolicies {
  /** Undefined when unknown. */
  private applied: readonly ForwardPolicy[] | undefined;
  private failure = '';

  constructor(private readonly options: { tools: KernelTools } & Pick<Runtime, 'log' | 'limitations'>) {}

  /** With `isResync` also where another program changed them. Never rejects: the nftables rules isolate networks without them. */
  async apply(desired: readonly ForwardPolicy[], isResync: boolean): Promise<void> {
    const { log } = this.options;
    try {
      const found = this.applied === undefined || isResync ? await this.observe() : this.applied;
      this.applied = undefined;
      await runBatch('ip', forwardPolicyCommands(desired, found), this.options.tools);
      this.applied = desired;
      this.failure = '';
    } catch (error) {
      const reason = messageOf(error);
      if (reason !== this.failure)
        log.warn('networks are not isolated while another program flushes nftables', { reason });
      this.failure = reason;
    }
    this.options.limitations?.set('flush-isolation-unavailable', desired.length > 0 ? this.failure : undefined);
  }

  /** The differences from the desired policies, a line each; none where the kernel does not support them. */
  async differences(desired: readonly ForwardPolicy[]): Promise<string[]> {
    if (this.failure !== '') return [];
    const lines = forwardPolicyCommands(desired, await this.observe());
    return lines.map((line) => `not applied: ip ${line}`);
  }

  /** Removes them, also those of a former daemon. Never rejects. */
  async remove(): Promise<void> {
    this.applied = undefined;
    const found = await this.observe().catch(() => []); // a kernel without them
    await runBatch('ip', forwardPolicyCommands([], found), this.options.tools).catch(() => {});
  }

  private async observe(): Promise<ForwardPolicy[]> {
    return parseForwardPolicies(await this.options.tools.run('ip', ['xfrm', 'policy', 'list']));
  }
}
