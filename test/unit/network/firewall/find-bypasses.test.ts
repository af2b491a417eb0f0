import assert from 'node:assert/strict';
import type { FirewallMatch } from '../../../../src/network/firewall/docker-user-rules.js';
import { findBypasses, type ServedPort } from '../../../../src/network/firewall/find-bypasses.js';
import { parseIptables } from '../../../../src/network/firewall/parse-iptables.js';

const inUserSpace: ServedPort = { owner: 'web', protocol: 'tcp', port: 8080, addresses: [] };
const inKernel = { ...inUserSpace, forwarding: { targetPort: 80, hasRemoteTasks: true } };
const closed = 'DOCKER-USER -p tcp -m tcp --dport 8080 -j DROP';

function reasons(
  rules: string[],
  ports = [inUserSpace],
  { address = '192.0.2.1', match = 'published-port' as FirewallMatch } = {},
) {
  const listing = ['-P INPUT ACCEPT', '-N DOCKER-USER', '-N bans', ...rules.map((rule) => `-A ${rule}`)];
  const node = { ports, interfaces: [{ device: 'eth0', address }], match };
  return findBypasses(parseIptables(listing, 'iptables'), node)
    .map(({ reason }) => reason)
    .join('\n');
}

describe('a rule in DOCKER-USER that clients bypass', () => {
  it('is found in user space, until the suggested rule is in INPUT', () => {
    for (const rules of [
      [closed],
      ['DOCKER-USER -s 10.1.1.1/32 -m conntrack --ctorigdstport 8080 --ctdir ORIGINAL -j DROP'],
      ['DOCKER-USER ! -s 10.1.0.0/16 -i eth0 -j REJECT'],
      ['DOCKER-USER -m set --match-set office src -j RETURN', 'DOCKER-USER -j DROP'],
      ['DOCKER-USER -p tcp -j bans', 'bans -s 10.1.1.1/32 -j DROP'],
      ['DOCKER-USER -d 172.16.0.0/12 -p tcp -m tcp --tcp-flags FIN,SYN,RST,ACK SYN -j DROP'],
      ['DOCKER-USER -m conntrack --ctstate DNAT -j DROP'],
      [closed, 'INPUT -m set --match-set unrelated src -j DROP'],
    ]) {
      const fix = /"iptables -I (.*)"/.exec(reasons(rules))?.[1];
      assert.ok(fix, rules.join());
      assert.equal(reasons([fix, ...rules]), '');
      assert.equal(reasons(rules, [inKernel]), '');
    }
  });

  it('is not found in rules about other traffic, or for a port that is closed anyway', () => {
    const others = [
      '-d 169.254.169.254/32',
      '-i docker0',
      '-p udp',
      '-m conntrack --ctorigdstport 81',
      '-m state --state INVALID',
    ];
    assert.equal(reasons(others.map((match) => `DOCKER-USER ${match} -j DROP`)), '');
    assert.equal(reasons([closed.replace('DROP', 'RETURN'), 'DOCKER-USER -j DROP']), '');
    assert.equal(reasons([closed, 'INPUT -j DROP']), '');
    assert.equal(reasons([closed], [{ ...inUserSpace, addresses: ['127.0.0.1'] }]), '');
  });

  it('is found for IPv6 clients, whatever the IPv4 INPUT chain says', () => {
    assert.match(reasons([closed, 'INPUT -j DROP'], [inKernel], { address: '2001:db8::1' }), /"ip6tables -I INPUT/);
  });

  it('is found for IPv6 clients if it is an allow list, and not if it bans some IPv4 addresses', () => {
    const overIPv6 = (match: string) =>
      reasons([`DOCKER-USER ${match} -j DROP`], [inKernel], { address: '2001:db8::1' });
    for (const match of ['-s 192.0.2.9/32', '--match-set some src']) {
      assert.equal(overIPv6(match), '');
      assert.match(overIPv6(`! ${match}`), /IPv6 clients/);
    }
  });

  it('is found in the kernel if it names Swarm’s bridge, or the published port on a node that cannot rewrite packets', () => {
    assert.match(reasons(['DOCKER-USER -o docker_gwbridge -j DROP'], [inKernel]), /output interface/);
    const unsupported = { match: 'unsupported' } as const;
    assert.match(reasons([closed], [inKernel], unsupported), /--ctorigdstport/);
    assert.equal(reasons(['DOCKER-USER -m conntrack --ctorigdstport 8080 -j DROP'], [inKernel], unsupported), '');
  });

  it('is reported once for a range of ports, and found inside one', () => {
    const range = Array.from({ length: 1000 }, (_, at) => ({ ...inUserSpace, port: 8000 + at }));
    assert.match(reasons(['DOCKER-USER -j DROP'], range), /^.*--dport 8000:8999 .*$/);
    assert.match(reasons([closed], range), /^IPv4 clients of port 8080\/tcp.*$/);
  });
});
