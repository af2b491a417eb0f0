// Managers list a task as running before the nodes' kernels send clients to it.

import type { Host } from '../../../src/lab/hosts/host.js';
import { eventually } from '../eventually.js';
import { networkDifferences } from '../lab.js';
import type { ListedTask } from '../service.js';

/** Waits until each host balances a published TCP port over this many tasks. */
export function portLeadsTo(hosts: readonly Host[], port: number, count: number): Promise<void> {
  return haveRules(hosts, ['chain', 'ip', 'shoal', `pub_tcp_${port}`], (rules) => rules.includes(` mod ${count} `));
}

/** Waits until each host has these tasks behind their services' virtual IPs. Every host must have a container on their network. */
export function virtualIPsLeadTo(hosts: readonly Host[], tasks: readonly ListedTask[]): Promise<void> {
  const addresses = tasks.map((task) => task.NetworksAttachments![0]!.Addresses[0]!.replace(/\/.*/, ''));
  return haveRules(hosts, ['table', 'ip', 'shoal'], (rules) => {
    const maps = (rules.match(/ mod \d+ .*map \{[^}]*/g) ?? []).join(' ').split(/[\s,]+/);
    return addresses.every((address) => maps.includes(address));
  });
}

async function haveRules(hosts: readonly Host[], what: string[], areAll: (rules: string) => boolean): Promise<void> {
  const findProblem = async (host: Host) => {
    const { stdout, stderr } = await host.exec(['nft', 'list', ...what]);
    // Routes come after the rules.
    return areAll(stdout) ? networkDifferences(host) : `${host.name}: ${stdout}${stderr}`;
  };
  await Promise.all(hosts.map((host) => eventually(() => findProblem(host))));
}
