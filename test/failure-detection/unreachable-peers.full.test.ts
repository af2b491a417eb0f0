import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import { probePort } from '../../src/network/kernel/identifiers.js';
import { eventually } from '../helpers/eventually.js';
import {
  api,
  docker,
  dockerOutput,
  formCluster,
  getFromClient,
  networkDifferences,
  shoalOutput,
} from '../helpers/lab.js';
import { converged, nodesReady } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';

/** Prints how many addresses `tasks.web` has, and how many tasks answer six requests to the virtual IP; 0 if one is not answered. */
const client = `const resolver = new (require('dns').promises.Resolver)();
resolver.setServers(['127.0.0.11']);
const get = (host) => new Promise((resolve) => {
  const options = { host, agent: false, signal: AbortSignal.timeout(2000) };
  require('http').get(options, (answer) => answer.once('data', (text) => resolve(String(text)))).on('error', () => resolve(''));
});
(async () => {
  const [[virtual], tasks] = [await resolver.resolve4('web'), await resolver.resolve4('tasks.web')];
  const answers = await Promise.all(Array.from({ length: 6 }, () => get(virtual)));
  console.log(tasks.length, answers.includes('') ? 0 : new Set(answers).size);
})()`;

describe('a node that cannot reach its peers', function () {
  this.timeout(240_000);
  const lab = useSharedLab();
  const host = (at: number) => lab().hosts[at] as Host;
  const last = () => host(2);
  const onHost = async (on: Host, command: string) => {
    const { code, stdout, stderr } = await on.exec(['sh', '-c', command]);
    assert.equal(code, 0, stderr);
    return stdout.trim();
  };

  /** The last node avoids these, and its published port, virtual IP and names lead to the tasks of all others. */
  const avoids = (...lost: Host[]) =>
    eventually(async () => {
      const { body } = await api<{ Unreachable?: { Addr: string }[] }>(last(), 'GET', '/shoal/networks/verify');
      const found = (body.Unreachable ?? []).map(({ Addr }) => Addr).sort();
      if (found.join() !== lost.map(({ address }) => address).join()) return `unreachable: ${found}`;
      const left = 3 - lost.length;
      const answers = await Promise.all(Array.from({ length: 6 }, () => getFromClient(lab(), last().address, 8080)));
      if (answers.includes(undefined) || new Set(answers).size !== left) return JSON.stringify(answers);
      const id = (await docker(last(), 'engine', 'ps', '-q')).stdout.trim();
      const pid = (await docker(last(), 'engine', 'inspect', '-f', '{{.State.Pid}}', id)).stdout.trim();
      const { stdout, stderr } = await last().exec(['nsenter', '-t', pid, '-n', process.execPath, '-e', client]);
      return stdout.trim() === `${left} ${left}` ? networkDifferences(last()) : `names and tasks: ${stdout}${stderr}`;
    });

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(host(0), 3);
    await dockerOutput(host(0), 'network', 'create', '-d', 'overlay', 'net');
    const options = ['--name', 'web', '--mode', 'global', '--network', 'net', '-p', '8080:80'];
    await dockerOutput(host(0), 'service', 'create', '-d', ...options, 'shoal/web:1');
    await converged(host(0), 'web', 3);
    await avoids();
  });

  it('avoids the tasks behind one broken link, and uses them again, though the peer’s firewall is closed', async () => {
    const filter = (rule: string) =>
      onHost(host(1), `nft 'table ip test { chain arriving { type filter hook ${rule}; }; }'`);
    try {
      // The hard case is an idle node, whose probes of direct routing are still answered: they have another source. Two are seconds apart.
      const mac = await onHost(last(), 'cat /sys/class/net/eth0/address');
      await filter(`prerouting priority -400; ether saddr ${mac} tcp dport ${probePort} counter`);
      await eventually(async () => {
        const rules = await onHost(host(1), 'nft list table ip test');
        return Number(/packets (\d+)/.exec(rules)?.[1]) >= 2 ? undefined : rules;
      });
      await filter(`prerouting priority -400; ip saddr ${last().address} drop`);
      await avoids(host(1));
      // Direct routing may still be giving the link up, which is a difference for a moment.
      await eventually(async () => {
        const said = await shoalOutput(last(), 'network', 'verify');
        return said.includes(`(${host(1).address}) is unreachable from here`) ? undefined : said;
      });
      const closed = 'chain input { type filter hook input priority 0; iifname shv0 ct state new drop; }';
      await onHost(host(1), `nft 'table ip test { ${closed}; }; flush chain ip test arriving'`);
      await avoids();
    } finally {
      await onHost(host(1), 'nft delete table ip test');
    }
  });

  it('answers every request when the manager and the other worker have lost power', async () => {
    await Promise.all([host(0).crash(), host(1).crash()]);
    await avoids(host(0), host(1));
  });
});
