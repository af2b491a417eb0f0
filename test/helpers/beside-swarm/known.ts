/** Where a line gives something else than with Docker, and why that is meant. */
export interface KnownDifference {
  what: string;
  why: string;
  /** Which lines; all when not given. */
  line?: RegExp;
  /** Which places of what they give, as `differences` writes them. */
  place: RegExp;
  /** Holds of what both give at that place. */
  holds?: (theirs: string, ours: string) => boolean;
  /** Docker does so only at times: that it did not once is no news. */
  isRare?: true;
}

export const knownDifferences: readonly KnownDifference[] = [
  {
    what: 'labels of a node’s engine',
    why: 'say which version of Shoal runs on it (`shoal.version`, `shoal.feature-level`)',
    line: /^node inspect /,
    place:
      /^stdout(\[\d+\]\.Description\.Engine\.Labels: undefined ≠ \{"shoal\.feature-level"|: .*"Engine Labels:".*shoal\.version=)/s,
  },
  {
    what: 'attributes of the cluster’s events',
    why: 'also say who made the change (`actor.kind`, `actor.name`)',
    line: /^system events /,
    place: /^stdout.*actor\./,
  },
  {
    what: 'refusals',
    why: 'are Docker’s words without `rpc error: code = … desc =` before them, and with the field and what is allowed there behind them',
    place: /^stderr\[\d+\]: /,
    holds: (theirs, ours) => {
      const words = theirs.replace(/rpc error: code = \w+ desc = /, '');
      return (
        ours === words ||
        (ours.startsWith(words) && /^(, expected one of [^()]*| \([^)]*\))$/.test(ours.slice(words.length)))
      );
    },
  },
  {
    what: '`swarm join` without a token, or with a wrong one',
    why: 'is refused without asking a manager',
    line: /^swarm join \{A\}/,
    place: /^stderr\[0\]/,
  },
  {
    what: 'values of a service that no engine takes (a relative bind source, an unknown isolation, a negative stop grace period)',
    why: 'are refused at once; Docker takes the service, whose tasks then fail one after the other',
    line: /--name (relative|isolated|hasty) |rm isolated relative hasty/,
    place: /^(code|stdout|stderr)/,
  },
  {
    what: '`start-first` with a writable local volume',
    why: 'becomes `stop-first`, with a warning ([volumes](../guide/volumes.md#one-task-at-a-time)); Docker runs both tasks on the same data',
    line: /^service update .*--mount-add type=volume.*--update-order start-first/s,
    place: /^stderr: \[\] ≠ \["updates and rollbacks of s use stop-first[^"]*"\]$/,
  },
  {
    what: 'a negative task history limit',
    why: 'is refused; Docker then keeps every task for ever',
    line: /^swarm update --task-history-limit -/,
    place: /^(code|stdout|stderr)/,
  },
  {
    what: 'the network `ingress`',
    why: 'does not exist: published ports need no network of their own',
    line: /^network ls/,
    place: /^stdout: .*"ingress/,
  },
  {
    what: 'subnets and addresses that the cluster allocates',
    why: 'are the next that no node’s host uses ([networking](../guide/networking.md#subnets)), and virtual IPs the highest; in Docker the first subnet is that of `ingress`, hosts are not asked, and virtual IPs are the lowest',
    place: /(IPAM\.Config\[0\]\.(Subnet|Gateway)|VirtualIPs\[\d\]\.Addr): "10\./,
  },
  {
    what: '`network inspect` of an overlay network',
    why: 'shows its auxiliary addresses, and no VXLAN ids: there is one VXLAN for all networks, and one for all that are encrypted',
    line: /^network inspect/,
    place: /vxlanid_list|com\.docker\.network\.ipam\.serial|AuxiliaryAddresses/,
  },
  {
    what: '`network create --opt encrypted`',
    why: "is refused with what is missing where no node's kernel can encrypt; Docker creates it, and its tasks then fail. Tasks run where encryption is supported",
    isRare: true,
    line: /^network create .*--opt encrypted/,
    place: /^(code|stdout|stderr)/,
  },
  {
    what: 'services on the networks `host` and `bridge`',
    why: 'name them by their names; Docker creates placeholder networks for them, with ids of their own',
    line: /^service inspect onbridge/,
    place: /Networks\[0\]\.Target|Endpoint\./,
  },
  {
    what: 'a network whose subnet overlaps another’s',
    why: 'is refused; Docker creates it, and its tasks then wait for addresses for ever',
    line: /^network (create|rm) .*overlapping/,
    place: /^(code|stdout|stderr)/,
  },
  {
    what: 'overlay networks configured from another network (`--config-from`)',
    why: 'are refused: such a configuration has nothing that an overlay network could use',
    line: /^network create .*--config-from/,
    place: /^stderr/,
  },
  {
    what: 'networks made to be the ingress network',
    why: 'are refused as not supported',
    line: /^network create -d overlay --ingress/,
    place: /^(code|stdout|stderr)/,
  },
];

/** Flags that no line uses, and why. */
export const untried: Readonly<Record<string, string>> = {
  '--orchestrator': 'of clients that knew Kubernetes as well; it changes nothing here',
};

/** Whether a difference is meant: what it is, or undefined. */
export function knownAs(line: string, difference: string): string | undefined {
  const [theirs = '', ours = ''] = difference
    .slice(difference.indexOf(': ') + 2)
    .split(' ≠ ')
    .map((text) => text.replace(/^"|"$/g, ''));
  return knownDifferences.find(
    (one) =>
      one.place.test(difference) &&
      (one.line === undefined || one.line.test(line)) &&
      (one.holds === undefined || one.holds(theirs, ours)),
  )?.what;
}
