import { messageOf } from '../../model/errors.js';
import type { Route } from '../../model/types.js';
import type { KernelTools } from '../tools/kernel-tools.js';
import { renderRuleset } from '../tools/nft-ruleset.js';
import { ipv4Ruleset } from './nft-rules.js';

/** Exists only during the check; no other device of Shoal has this name. */
const probeDevice = 'shvprobe';

const peer = (at: number) => ({
  ID: `${at}`,
  Number: at,
  Address: `192.0.2.${at}`,
  DataPathPort: 4789,
  EncryptionEpoch: 0,
  OtherAddresses: [],
  TunnelSubnets: [],
});
const route: Route = {
  ID: 'tcp/80',
  ServiceID: '',
  ServiceName: '',
  Protocol: 'tcp',
  PublishedPort: 80,
  TargetPort: 80,
  Endpoints: [1, 2].map((at) => ({
    TaskID: `${at}`,
    NodeID: `${at}`,
    Host: `192.0.2.${at}`,
    Port: 80,
    ContainerAddress: '192.0.2.3',
    LocalOnly: false,
  })),
  UsesSourceNat: false,
  Sticky: true,
  KeepsHttpUntouched: false,
  HostIPs: [],
  TakesBusyPort: false,
};

const topology = {
  peers: new Map([peer(1), peer(2)].map((one) => [one.ID, one])),
  networks: new Map(),
  services: new Map(),
};
const direct = { link: { self: peer(1), device: 'eth0', peers: topology.peers }, reachable: new Set(['2']) };
const inside = new Map([['tcp . 80', '192.0.2.3 . 80']]);
const destinations = new Set(['tcp 192.0.2.3 80', '192.0.2.4']);
const rulesWith = (changing: { starting: ReadonlySet<string>; ending: ReadonlySet<string> }) =>
  ipv4Ruleset(topology, '1', [], {
    routes: [route],
    publishAddress: '',
    localDnat: inside,
    engineBridges: [],
    snatBridges: [],
    direct,
    ...changing,
  });

/**
 * Why published ports cannot be balanced by this kernel with these tools; undefined when they can. Nothing is left behind: rules are only checked,
 * and the test device is removed.
 */
export async function ingressUnsupportedReason(tools: KernelTools): Promise<string | undefined> {
  try {
    await tools.run('nft', ['-c', '-f', '-'], renderRuleset(rulesWith({ starting: destinations, ending: new Set() })));
    await tools.run('conntrack', ['-C']);
    await removeDevice(tools); // left by a daemon that was killed during its check
    await tools.run('ip', ['link', 'add', probeDevice, 'type', 'vxlan', 'id', '4095', 'dstport', '4789']);
    return undefined;
  } catch (error) {
    return messageOf(error);
  } finally {
    await removeDevice(tools);
  }
}

/** Whether nftables can make clients close kept connections. That changes the payload of packets, which needs kernel 5.16. */
export async function canCloseKeepAlive(tools: KernelTools): Promise<boolean> {
  const rules = renderRuleset(rulesWith({ starting: destinations, ending: destinations }));
  return (await tools.run('nft', ['-c', '-f', '-'], rules).catch(() => undefined)) !== undefined;
}

async function removeDevice(tools: KernelTools): Promise<void> {
  await tools.run('ip', ['link', 'del', probeDevice]).catch(() => {}); // usually there is none
}
