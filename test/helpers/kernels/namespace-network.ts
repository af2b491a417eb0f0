import type { Machine } from './machine.js';

export const clientAddress = '192.0.2.100';
export const nodeAddress = (node: number) => `192.0.2.${node}`;
export const webAddress = '172.17.0.2';

/** What the engine has in iptables. */
const engineRules = [
  '*filter',
  ':FORWARD DROP',
  ':DOCKER-USER -',
  '-A FORWARD -j DOCKER-USER',
  '-A FORWARD -i docker0 -j ACCEPT',
  '-A FORWARD -o docker0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT',
  '-A DOCKER-USER -j RETURN',
  'COMMIT',
];

/**
 * A client and three nodes on one link. Node N has the container webN on the engine's bridge; the first two also have appN on an overlay network with IPv6,
 * and vaultN on an encrypted one. All containers listen at port 80.
 */
export async function createNetwork(machine: Machine): Promise<void> {
  const attach = async (name: string, host: string, bridge: string, ...settings: string[]) => {
    await machine.ip('', `netns add ${name}`);
    await machine.call(name, 'sysctl', 'net/ipv6/conf/default/accept_dad', '0');
    await machine.ip(host, `link add ${name} up master ${bridge} type veth peer name eth0 netns ${name}`);
    await machine.ip(name, 'link set lo up', 'link set eth0 up', ...settings);
    // Otherwise no checksum is ever computed or verified, and a rule that breaks one goes unnoticed.
    await machine.run(name, 'ethtool -K eth0 tx off rx off');
  };
  await machine.ip('', 'link add lan up type bridge');
  await attach('client', '', 'lan', `addr add ${clientAddress}/24 dev eth0`);
  for (const number of [1, 2, 3]) {
    const node = `node${number}`;
    await attach(
      node,
      '',
      'lan',
      `addr add ${nodeAddress(number)}/24 dev eth0`,
      `route add default via ${clientAddress}`,
    );
    await machine.run(node, 'iptables-nft-restore', ...engineRules);
    const container = async (name: string, bridge: string, host: number, ...prefixes: string[]) => {
      const addresses = (last: number, device: string) =>
        prefixes.map((prefix) => `addr add ${prefix}${last}/${prefix.includes(':') ? 64 : 24} dev ${device}`);
      await machine.ip(node, `link add ${bridge} up type bridge`, ...addresses(1, bridge));
      await attach(
        name,
        node,
        bridge,
        ...addresses(host, 'eth0'),
        ...prefixes.map((prefix) => `route add default via ${prefix}1`),
      );
      await machine.call(name, 'listen', 80);
    };
    await container(`web${number}`, 'docker0', 2, '172.17.0.');
    if (number === 3) continue;
    await container(`app${number}`, 'shl1', number + 1, '10.0.1.', 'fd00:1::');
    await container(`vault${number}`, 'shl2', number + 1, '10.0.2.');
  }
}
