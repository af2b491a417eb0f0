import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import { tryRun } from '../../src/lab/run.js';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, formCluster, getFromClient, shoal, useTestLab } from '../helpers/lab.js';
import { converged, nodesOf, nodesReady, runningOf } from '../helpers/service.js';

/** Listening sockets that are not at loopback, but for the daemon's own. */
const openPorts =
  "ss -Hltun | awk '{ print $5 }' | grep -v -e '^127\\.' -e '^\\[::1\\]' -e ':2377$' -e ':4789$' -e ':4790$'; true";

for (const plane of ['kernel', 'user-space'] as const) {
  describe(`ports that are published at one address, in the ${plane} plane`, function () {
    this.timeout(180_000);
    const lab = useTestLab(2, { daemonFlags: ['--data-plane', plane], addresses: ['lan0=192.168.50.1/24'] });
    const host = (at: number) => lab().hosts[at] as Host;
    const onHost = async (on: Host, command: string) => (await on.exec(['sh', '-c', command])).stdout.trim();
    const ask = (on: Host, address: string, port: number) =>
      onHost(on, `curl -s --max-time 5 http://${address}:${port}/ || true`);

    before(async () => {
      await formCluster(lab(), 1);
      await nodesReady(host(0), 2);
      for (const args of [
        ['--name', 'db', '-p', '127.0.0.1:5432:80'],
        ['--name', 'lan', '-p', '192.168.50.1:8080:80'],
        ['--name', 'host', '--publish', 'published=8081,target=80,mode=host,ip=127.0.0.1'],
      ]) {
        const pinned = ['-d', '--no-resolve-image', '--constraint', 'node.hostname==node1'];
        const { code, stderr } = await shoal(host(0), 'service', 'create', ...pinned, ...args, 'shoal/web:1');
        assert.equal(code, 0, stderr);
      }
      for (const name of ['db', 'lan', 'host']) await converged(host(0), name, 1);
    });

    it('answer there on every node that has it and gets to the task safely', async () => {
      for (const [on, address, port] of [
        [host(0), '127.0.0.1', 5432],
        [host(0), '127.0.0.1', 8081],
        [host(0), '192.168.50.1', 8080],
        [host(1), '192.168.50.1', 8080],
        [host(1), '127.0.0.1', 5432],
      ] as const) {
        await eventually(async () => {
          const answer = await ask(on, address, port);
          return answer.startsWith('v1') ? undefined : `${on.name} at ${address}:${port}: ${answer}`;
        });
      }
    });

    it('answer nobody anywhere else: the node, another one, or a client outside', async () => {
      for (const { address } of lab().hosts) {
        for (const port of [5432, 8080, 8081]) {
          assert.equal(await getFromClient(lab(), address, port), undefined, `${address}:${port} from outside`);
          for (const on of lab().hosts)
            assert.equal(await ask(on, address, port), '', `${address}:${port} from ${on.name}`);
        }
      }
    });

    it('do not lead a neighbour to the task by the address of its container', async () => {
      const [task] = await runningOf(host(0), 'db');
      const look = ['inspect', '-f', '{{.NetworkSettings.IPAddress}}', task!.Status.ContainerStatus!.ContainerID];
      const container = (await docker(host(0), 'engine', ...look)).stdout.trim();
      const client = async (...command: string[]) => {
        const [program = '', ...args] = [...lab().clientPrefix(), ...command];
        return (await tryRun(program, args)).code;
      };
      assert.equal(await client('ip', 'route', 'add', container, 'via', host(0).address), 0);
      assert.equal(await getFromClient(lab(), container, 80), undefined);
    });

    it('have nothing listen for them at an address that others reach', async () => {
      assert.equal(await onHost(host(0), openPorts), '192.168.50.1:8080');
      assert.equal(await onHost(host(1), openPorts), '');
    });

    it('are everywhere once Docker’s client has turned the label off, and at one address once it has put it back', async () => {
      const { address } = host(1);
      await dockerOutput(host(0), 'service', 'update', '-q', '--label-add', 'shoal.ports.5432/tcp=off', 'db');
      await eventually(async () =>
        (await getFromClient(lab(), address, 5432)) === undefined ? 'no answer' : undefined,
      );
      await dockerOutput(host(0), 'service', 'update', '-q', '--label-add', 'shoal.ports.5432=127.0.0.1', 'db');
      await eventually(async () => {
        const open = await onHost(host(0), openPorts);
        return open === '192.168.50.1:8080' ? undefined : open;
      });
      assert.equal(await getFromClient(lab(), address, 5432), undefined);
    });

    it('leave port 53 of overlay networks to their name servers, and answer there everywhere else', async () => {
      assert.equal((await shoal(host(0), 'network', 'create', '-d', 'overlay', 'blue')).code, 0);
      const create = ['service', 'create', '-d', '--network', 'blue', '--name', 'names', '-p', '53:80'];
      assert.equal((await shoal(host(0), ...create, '--mode', 'global', 'shoal/web:1')).code, 0);
      await converged(host(0), 'names', 2);
      for (const { address } of lab().hosts)
        await eventually(async () => ((await getFromClient(lab(), address, 53)) ? undefined : `${address} is silent`));
      const { Status, NodeID } = (await runningOf(host(0), 'names'))[0]!;
      const on = lab().host((await nodesOf(host(0))).find(({ ID }) => ID === NodeID)!.Description.Hostname);
      await eventually(async () => {
        const ask = ['exec', Status.ContainerStatus!.ContainerID, 'nslookup', 'names'];
        const { code, stdout, stderr } = await docker(on, 'engine', ...ask);
        return code === 0 ? undefined : stdout + stderr;
      });
    });
  });
}
