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
    why: 'Additional labels show the node’s version of Shoal (`shoal.version`, `shoal.feature-level`)',
    line: /^node inspect /,
    place:
      /^stdout(\[\d+\]\.Description\.Engine\.Labels: undefined ≠ \{"shoal\.feature-level"|: .*"Engine Labels:".*shoal\.version=)/s,
  },
  {
    what: 'attributes of the cluster’s events',
    why: 'Additional attributes show who made the change (`actor.kind`, `actor.name`)',
    line: /^system events /,
    place: /^stdout.*actor\./,
  },
  {
    what: 'error messages',
    why: 'Shoal uses Docker’s text without the prefix `rpc error: code = … desc =`, and appends the field and its allowed values',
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
    what: '`swarm leave` on the last manager',
    why: 'The cluster’s state goes to the trash, and the message says so. Docker erases it',
    line: /^swarm leave$/,
    place: /^stderr\[0\]/,
  },
  {
    what: '`swarm join` without a token, or with a wrong one',
    why: 'The request is refused without contacting a manager',
    line: /^swarm join \{A\}/,
    place: /^stderr\[0\]/,
  },
  {
    what: 'service settings that no engine accepts (a relative bind source, an unknown isolation, a negative stop grace period)',
    why: 'The service is refused immediately. Docker accepts the service, and its tasks then fail repeatedly',
    line: /--name (relative|isolated|hasty) |rm isolated relative hasty/,
    place: /^(code|stdout|stderr)/,
  },
  {
    what: '`start-first` with a writable local volume',
    why: 'The order becomes `stop-first`, with a warning ([volumes](../guide/volumes.md#update-a-service-that-uses-a-volume)). Docker runs both tasks on the same data',
    line: /^service update .*--mount-add type=volume.*--update-order start-first/s,
    place: /^stderr: \[\] ≠ \["updates and rollbacks of s use stop-first[^"]*"\]$/,
  },
  {
    what: 'a negative task history limit',
    why: 'The value is refused. Docker accepts it and keeps every task forever',
    line: /^swarm update --task-history-limit -/,
    place: /^(code|stdout|stderr)/,
  },
  {
    what: 'the network `ingress`',
    why: 'This network does not exist. Published ports need no network of their own',
    line: /^network ls/,
    place: /^stdout: .*"ingress/,
  },
  {
    what: 'subnets and addresses that the cluster allocates',
    why: 'Shoal allocates the next subnet that no host uses ([networking](networking.md#subnets)), and the highest addresses as virtual IPs. Docker gives the first subnet to `ingress`, does not check the hosts, and uses the lowest addresses',
    place: /(IPAM\.Config\[0\]\.(Subnet|Gateway)|VirtualIPs\[\d\]\.Addr): "10\./,
  },
  {
    what: '`network inspect` of an overlay network',
    why: 'The output has auxiliary addresses, but no VXLAN IDs. All unencrypted networks share one VXLAN, and all encrypted networks share another',
    line: /^network inspect/,
    place: /vxlanid_list|com\.docker\.network\.ipam\.serial|AuxiliaryAddresses/,
  },
  {
    what: '`network create --opt encrypted`',
    why: "Tasks run only on nodes that support encryption. If no node's kernel does, the network is refused, and the error says what is missing. Docker creates the network, and its tasks then fail",
    isRare: true,
    line: /^network create .*--opt encrypted/,
    place: /^(code|stdout|stderr)/,
  },
  {
    what: 'services on the networks `host` and `bridge`',
    why: 'The service refers to these networks by name. Docker creates placeholder networks with their own IDs',
    line: /^service inspect onbridge/,
    place: /Networks\[0\]\.Target|Endpoint\./,
  },
  {
    what: 'a network whose subnet overlaps another’s',
    why: 'The network is refused. Docker creates it, and its tasks then wait for IP addresses forever',
    line: /^network (create|rm) .*overlapping/,
    place: /^(code|stdout|stderr)/,
  },
  {
    what: 'overlay networks configured from another network (`--config-from`)',
    why: 'The network is refused, because such a configuration has no settings that an overlay network could use',
    line: /^network create .*--config-from/,
    place: /^stderr/,
  },
  {
    what: 'networks created with `--ingress`',
    why: 'The network is refused as unsupported',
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
