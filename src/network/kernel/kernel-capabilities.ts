import { messageOf } from '../../model/errors.js';
import { lastResortSubnet } from '../../model/network/tunnel-subnet.js';
import type { LimitationCode } from '../../model/node/limitations.js';
import type { Route } from '../../model/types.js';
import { type KernelTools, UnfinishedCommand } from '../tools/kernel-tools.js';
import { renderRuleset } from '../tools/nft-ruleset.js';
import { requestRuleset } from '../traffic/request-rules.js';
import { renderHalfClosedTimeout } from './half-closed-connections.js';
import { payloadAt } from './nft-expressions.js';
import { ipv4Ruleset } from './nft-rules.js';

/** Exists only during the check; no other device of Shoal has this name. */
const probeDevice = 'shvprobe';
const probeTable = 'shoal_probe';

const peer = (at: number) => ({
  ID: `${at}`,
  Number: at,
  Address: `192.0.2.${at}`,
  DataPathPort: 4789,
  EncryptionEpoch: 0,
  OtherAddresses: [],
  TunnelSubnets: [lastResortSubnet],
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

/** Why the kernel or its tools lack a capability; undefined if they have it. Leaves nothing behind. Throws `UnfinishedCommand`. */
export type KernelProbe = (tools: KernelTools) => Promise<string | undefined>;

async function refusalOf(commands: () => Promise<unknown>): Promise<string | undefined> {
  try {
    await commands();
    return undefined;
  } catch (error) {
    if (error instanceof UnfinishedCommand) throw error;
    return messageOf(error).split('\n')[0]; // nft goes on to quote every rule that it refused
  }
}

const checkRules = (tools: KernelTools, rules: string) => tools.run('nft', ['-c', '-f', '-'], rules);

/** Whether published ports can be balanced in the kernel. */
export const ingressUnsupportedReason: KernelProbe = (tools) =>
  refusalOf(async () => {
    await checkRules(tools, renderRuleset(rulesWith({ starting: destinations, ending: new Set() })));
    await tools.run('conntrack', ['-C']);
    await checkVxlan(tools);
  });

/** Whether other nodes can reach tasks through the tunnel, on a node that balances in user space. */
const tunnelUnsupportedReason: KernelProbe = (tools) =>
  refusalOf(async () => {
    const receiving = { routes: [], direct: undefined, isReceiveOnly: true };
    await checkRules(tools, renderRuleset(rulesWith({ ...receiving, starting: new Set(), ending: new Set() })));
    await checkVxlan(tools);
  });

async function checkVxlan(tools: KernelTools): Promise<void> {
  const removeDevice = () => refusalOf(() => tools.run('ip', ['link', 'del', probeDevice]));
  await removeDevice(); // left by a probe that did not finish
  await tools.run('ip', ['link', 'add', probeDevice, 'type', 'vxlan', 'id', '4095', 'dstport', '4789']);
  await removeDevice();
}

const probeRules =
  (render: () => string): KernelProbe =>
  (tools) =>
    refusalOf(() => checkRules(tools, render()));

function renderRequestRules(measuresPorts: boolean): string {
  const counted = new Map([...destinations].map((one) => [one, { taskID: 'probe', keepsHttpUntouched: false }]));
  const rules = requestRuleset({ destinations: counted, countsPorts: true, readsPayload: true, measuresPorts }, 4);
  return renderRuleset(rules!, probeTable);
}

/** By the limitation of a node that fails it. */
export const kernelProbes = {
  'user-space-balancing': ingressUnsupportedReason,
  'tunnel-unavailable': tunnelUnsupportedReason,
  'keep-alive-draining': probeRules(() => renderRuleset(rulesWith({ starting: new Set(), ending: destinations }))),
  'request-counting': probeRules(() => renderRequestRules(false)),
  'request-metrics': probeRules(() => renderRequestRules(true)),
  'half-closed-timeouts': probeRules(() => renderHalfClosedTimeout('ip')),
} satisfies Partial<Record<LimitationCode, KernelProbe>>;

/** Whether rules can read and write payload beyond byte 255. Some kernels accept such an offset and truncate it, which only a listing shows. */
export const longOffsetsUnsupportedReason: KernelProbe = (tools) =>
  refusalOf(async () => {
    const [read, written] = [payloadAt(400, 2), payloadAt(410, 2)];
    const chains = new Map([['offsets', { hook: '', rules: [`${read} == 1`, `${written} set 1`] }]]);
    await tools.run('nft', ['-f', '-'], renderRuleset({ family: 'ip', sets: new Map(), chains }, probeTable));
    const listing = await tools
      .run('nft', ['list', 'table', 'ip', probeTable])
      .finally(() => tools.run('nft', ['delete', 'table', 'ip', probeTable]));
    if (!listing.includes(read) || !listing.includes(written)) throw new Error('the kernel truncates payload offsets');
  });
