import assert from 'node:assert/strict';
import { complete } from '../../../../src/model/encoding/codec.js';
import {
  forwardPolicies,
  forwardPolicyCommands,
  parseForwardPolicies,
} from '../../../../src/network/kernel/forward-policies.js';

const network = (number: number, Spec: object, ...subnets: string[]) =>
  complete('Network', {
    ID: `net${number}`,
    Number: number,
    Spec,
    IPAMOptions: { Configs: subnets.map((Subnet) => ({ Subnet, Gateway: Subnet.replace(/0\/\d+$/, '1') })) },
  });
const localTasks = ['172.17.0.3'];
const marked = 'mark 0x53000000 mask 0xff000000';

/** As `ip xfrm policy list` shows them, among one of another program and one of an encrypted network. */
const listing = `src 10.0.1.0/24 dst 0.0.0.0/0 
	dir fwd action block priority 1392508945 ptype main 
src 0.0.0.0/0 dst 172.17.0.3/32 proto tcp dport 80 
	dir fwd action block priority 1392508945 ptype main 
src 0.0.0.0/0 dst 0.0.0.0/0 
	dir fwd priority 1392508944 ptype main 
	mark 0x53000000/0xff000000 
src 0.0.0.0/0 dst 10.9.0.0/24 
	dir fwd action block priority 7 ptype main 
src 0.0.0.0/0 dst 0.0.0.0/0 proto udp dport 4790 
	dir in action block priority 1392508930 ptype main 
`;

describe('policies that isolate networks while nftables rules are missing', () => {
  it('let nothing into a network but its own packets, and nothing out of an internal one', () => {
    const policies = forwardPolicies(
      [network(1, {}, '10.0.0.0/24', '10.1.0.0/24'), network(2, { Internal: true }, '10.0.1.0/24')],
      ['10.0.0.2'], // needs no policy of its own
      [4, 6],
    );
    const of = (kind: string) => policies.filter(({ action }) => action === kind).map(({ selector }) => selector);
    assert.deepEqual(of('block'), [
      'src 0.0.0.0/0 dst 10.0.0.0/24',
      'src 0.0.0.0/0 dst 10.1.0.0/24',
      'src 0.0.0.0/0 dst 10.0.1.0/24',
      'src 10.0.1.0/24 dst 0.0.0.0/0',
    ]);
    assert.deepEqual(of('allow'), [
      'src 10.0.0.0/24 dst 10.0.0.0/24',
      'src 10.0.0.0/24 dst 10.1.0.0/24',
      'src 10.1.0.0/24 dst 10.0.0.0/24',
      'src 10.1.0.0/24 dst 10.1.0.0/24',
      'src 10.0.1.0/24 dst 10.0.1.0/24',
      'src 0.0.0.0/0 dst 0.0.0.0/0', // what our rules have marked
    ]);
  });

  it('protect the ports of tasks, and are none without either', () => {
    assert.deepEqual(forwardPolicies([], localTasks, [4]), [
      { selector: 'src 0.0.0.0/0 dst 172.17.0.3/32', mark: '', action: 'block' },
      { selector: 'src 0.0.0.0/0 dst 0.0.0.0/0', mark: marked, action: 'allow' },
    ]);
    assert.deepEqual(forwardPolicies([], [], [4, 6]), []);
  });

  it('are found in the listing of the kernel, without those of others', () => {
    assert.deepEqual(parseForwardPolicies(listing), [
      { selector: 'src 10.0.1.0/24 dst 0.0.0.0/0', mark: '', action: 'block' },
      { selector: 'src 0.0.0.0/0 dst 172.17.0.3/32 proto tcp dport 80', mark: '', action: 'block' },
      { selector: 'src 0.0.0.0/0 dst 0.0.0.0/0', mark: marked, action: 'allow' },
    ]);
  });

  it('are changed so that nothing is dropped meanwhile that is allowed before and after', () => {
    const actual = parseForwardPolicies(listing);
    const desired = forwardPolicies([network(1, {}, '10.0.0.0/24')], [], [4]);
    assert.deepEqual(forwardPolicyCommands(actual, actual), []);
    assert.deepEqual(forwardPolicyCommands(desired, actual), [
      'xfrm policy update src 10.0.0.0/24 dst 10.0.0.0/24 dir fwd priority 1392508944 action allow',
      'xfrm policy update src 0.0.0.0/0 dst 10.0.0.0/24 dir fwd priority 1392508945 action block',
      'xfrm policy delete src 10.0.1.0/24 dst 0.0.0.0/0 dir fwd',
      'xfrm policy delete src 0.0.0.0/0 dst 172.17.0.3/32 proto tcp dport 80 dir fwd',
    ]);
    assert.equal(
      forwardPolicyCommands([], actual).at(-1),
      `xfrm policy delete src 0.0.0.0/0 dst 0.0.0.0/0 dir fwd ${marked}`,
    );
  });
});
