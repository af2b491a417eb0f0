import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import { ipsecUnsupportedReason } from '../../src/network/encryption/ipsec-capability.js';
import { systemTools } from '../../src/network/tools/kernel-tools.js';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, formCluster, networkDifferences, shoal, startClient } from '../helpers/lab.js';
import { virtualIPsLeadTo } from '../helpers/network/in-rotation.js';
import { itInFull } from '../helpers/seeds.js';
import { converged, type ListedTask, nodesReady, runningOf } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';
import { locateTask, runInTask } from '../helpers/task-shell.js';

/** Beside the cluster: says `outside`, and which datagrams came. */
const outsideServer = `const heard = new Set(['outside']);
require('dgram').createSocket('udp4', (bytes) => heard.add(String(bytes))).bind(8099);
require('http').createServer((_, answer) => answer.end([...heard].join(' '))).listen(8099)`;

describe('networks of a cluster on three real engines', function () {
  this.timeout(180_000);
  const lab = useSharedLab();
  const host = (at: number) => lab().hosts[at] as Host;

  const within = (task: ListedTask, command: string) => runInTask(lab(), task, command);
  const ask = (task: ListedTask, name: string, port = 80, path = '/') =>
    within(task, `printf 'GET ${path} HTTP/1.0\\r\\n\\r\\n' | timeout 5 nc ${name} ${port} 2>&1 | tail -1`);
  const addressOf = (task: ListedTask) => task.NetworksAttachments![0]!.Addresses[0]!.replace(/\/.*/, '');
  const onHost = async (on: Host, command: string) => {
    const { stdout, stderr } = await on.exec(['sh', '-c', command]);
    return stdout + stderr;
  };
  /** What a program prints in the network of a task's container. */
  const python = async (task: ListedTask, script: string, rest = '') => {
    const { host: on, pid } = await locateTask(lab(), task);
    return onHost(on, `nsenter -t ${pid} -n timeout 60 python3 -c '${script}' ${rest}`);
  };
  const create = async (name: string, ...args: string[]) => {
    await dockerOutput(host(0), 'service', 'create', '-d', '--name', name, ...args, 'shoal/web:1');
  };

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(host(0), 3);
    for (const name of ['blue', 'red']) await dockerOutput(host(0), 'network', 'create', '-d', 'overlay', name);
    await create('web', '--network', 'name=blue,alias=www,driver-opt=colour=red', '--replicas', '3', '-p', '8080:80');
    await create('caller', '--network', 'blue', '--mode', 'global');
    await create('stranger', '--network', 'red');
    const onBlue = [...(await converged(host(0), 'web', 3)), ...(await converged(host(0), 'caller', 3))];
    await converged(host(0), 'stranger', 1);
    await virtualIPsLeadTo(lab().hosts, onBlue);
  });

  it('carry every task to every other at its own address, with that address as the source', async () => {
    const [servers, callers] = [await runningOf(host(0), 'web'), await runningOf(host(0), 'caller')];
    assert.equal(new Set(servers.map(({ NodeID }) => NodeID)).size, 3);
    for (const caller of callers) {
      for (const server of servers) {
        const id = server.Status.ContainerStatus!.ContainerID.slice(0, 12);
        assert.equal(await ask(caller, addressOf(server)), `v1 ${id}`);
      }
    }
    const [server, caller] = [servers[0]!, callers.find(({ NodeID }) => NodeID !== servers[0]!.NodeID)!];
    const script = '/www/cgi-bin/who';
    await within(server, `printf '#!/bin/sh\\necho; echo $REMOTE_ADDR' > ${script}; chmod +x ${script}`);
    const heard = await ask(caller, addressOf(server), 80, '/cgi-bin/who');
    assert.equal(heard.replace(/^\[::ffff:(.*)\]$/, '$1'), addressOf(caller)); // the server listens on IPv6 for both
  });

  it('are told to the engine with the options for the driver that the service has for them', async () => {
    const [task] = await runningOf(host(0), 'web');
    const format = '{{range .NetworkSettings.Networks}}{{json .DriverOpts}}{{end}}';
    const { host: on } = await locateTask(lab(), task!);
    const container = task!.Status.ContainerStatus!.ContainerID;
    assert.equal(await dockerOutput(on, 'inspect', '-f', format, container), '{"colour":"red"}');
  });

  it('carry packets of full size in one piece, to the same node and to others, and say of larger ones that they are', async () => {
    const [servers, [caller]] = [await runningOf(host(0), 'web'), await runningOf(host(0), 'caller')];
    const echo =
      'import socket\ns = socket.socket(2, 2)\ns.bind(("", 7777))\nwhile 1:\n b, a = s.recvfrom(65535)\n s.sendto(b, a)';
    for (const server of servers) await python(server, echo, '> /dev/null 2>&1 &');
    for (const server of servers) {
      // IP_MTU_DISCOVER, IP_PMTUDISC_DO: never in pieces.
      const probe = (bytes: number) =>
        python(
          caller!,
          `import socket\ns = socket.socket(2, 2)\ns.setsockopt(0, 10, 2)\ns.settimeout(1)\ntry:\n s.sendto(b"x" * ${bytes}, ("${addressOf(server)}", 7777))\n print(len(s.recv(65535)))\nexcept OSError as e: print(type(e).__name__, e.errno)`,
        );
      const full = 1500 - 50 - 28; // the lab's own MTU, less VXLAN, less the headers of IP and UDP
      await eventually(async () => {
        const heard = (await probe(full)).trim();
        return heard === String(full) ? undefined : heard;
      });
      assert.match(await probe(full + 1), /OSError 90/); // EMSGSIZE
    }
  });

  it('know services by name and alias, which lead to all of their tasks in turn, their own included', async () => {
    const [caller] = await runningOf(host(0), 'caller');
    for (const name of ['web', 'www', 'web.blue']) {
      const seen = new Set<string>();
      await eventually(async () => {
        seen.add(await ask(caller!, name));
        return seen.size === 3 ? undefined : `${name}: ${[...seen].join(', ')}`;
      });
      assert.ok(
        [...seen].every((answer) => answer.startsWith('v1 ')),
        [...seen].join(),
      );
    }
    for (const server of await runningOf(host(0), 'web')) {
      for (let count = 0; count < 3; count++) assert.match(await ask(server, 'web'), /^v1 /);
    }
  });

  it('know their tasks by tasks.<service>, and no name twice', async () => {
    const [caller] = await runningOf(host(0), 'caller');
    const servers = await runningOf(host(0), 'web');
    const told = await within(caller!, 'nslookup tasks.web 127.0.0.11');
    const found = [...told.matchAll(/^Address(?: \d+)?: (10\.[\d.]+)/gm)].map(([, address]) => address);
    assert.deepEqual(found.sort(), servers.map(addressOf).sort(), told);
  });

  it('lead datagrams to a virtual IP to all tasks in turn, and answers come from there', async () => {
    const [servers, [caller]] = [await runningOf(host(0), 'web'), await runningOf(host(0), 'caller')];
    for (const server of servers) {
      const program = `import socket\ns = socket.socket(2, 2)\ns.bind(("", 7778))\nwhile 1: s.sendto(b"${addressOf(server)}", s.recvfrom(99)[1])`;
      await python(server, program, '> /dev/null 2>&1 &');
    }
    const vip = await dockerOutput(
      host(0),
      'service',
      'inspect',
      '-f',
      '{{(index .Endpoint.VirtualIPs 0).Addr}}',
      'web',
    );
    // Connected: what comes from another address is not heard.
    const question = `import socket\ns = socket.socket(2, 2)\ns.settimeout(1)\ns.connect(("${vip.replace(/\/.*/, '')}", 7778))\ns.send(b"x")\nprint(s.recv(99).decode())`;
    const heard = new Set<string>();
    await eventually(async () => {
      const answer = (await python(caller!, question)).trim();
      if (/^10\.[\d.]+$/.test(answer)) heard.add(answer);
      return heard.size === 3 ? undefined : `${[...heard].join()}, and now ${answer}`;
    });
    assert.deepEqual([...heard].sort(), servers.map(addressOf).sort());
  });

  it('that are internal reach each other and nothing outside, and a service without a virtual IP is known by its tasks', async () => {
    await dockerOutput(host(0), 'network', 'create', '-d', 'overlay', '--internal', 'inside');
    await create(
      'hermit',
      '--network',
      'inside',
      '--mode',
      'global',
      '--endpoint-mode',
      'dnsrr',
      '--hostname',
      'on-{{.Node.Hostname}}',
    );
    const hermits = await converged(host(0), 'hermit', 3);
    const server = startClient(lab(), [process.execPath, '-e', outsideServer]);
    try {
      const [[caller], [hermit]] = [await runningOf(host(0), 'caller'), hermits];
      const { clientAddress } = lab().layout;
      await eventually(async () => {
        const answer = await ask(caller!, clientAddress, 8099);
        return answer === 'outside' ? undefined : `a task on a network that is not internal hears ${answer}`;
      });
      assert.doesNotMatch(await ask(hermit!, clientAddress, 8099), /outside/);
      const told = await within(hermit!, 'nslookup hermit 127.0.0.11');
      const found = [...told.matchAll(/^Address(?: \d+)?: (10\.[\d.]+)/gm)].map(([, address]) => address);
      assert.deepEqual(found.sort(), hermits.map(addressOf).sort(), told);
      for (const other of hermits) assert.match(await ask(hermit!, addressOf(other)), /^v1 /);
      for (const { name } of lab().hosts) assert.match(await ask(hermit!, `on-${name}`), /^v1 /);
    } finally {
      await server.stop();
    }
    await dockerOutput(host(0), 'service', 'rm', 'hermit');
    await dockerOutput(host(0), 'network', 'rm', 'inside');
  });

  itInFull(
    'leave a task its way out by one network though another that it is on is internal, and its neighbours there none',
    async () => {
      await dockerOutput(host(0), 'network', 'create', '-d', 'overlay', '--internal', 'attic'); // engines prefer what is first by name
      await create('resident', '--mode', 'global', '--network', 'attic', '--network', 'blue');
      await create('recluse', '--mode', 'global', '--network', 'attic');
      const server = startClient(lab(), [process.execPath, '-e', outsideServer]);
      const { clientAddress } = lab().layout;
      try {
        const [resident] = await converged(host(0), 'resident', 3);
        const recluse = (await converged(host(0), 'recluse', 3)).find(({ NodeID }) => NodeID === resident!.NodeID);
        await eventually(async () => {
          const answer = await ask(resident!, clientAddress, 8099);
          return answer === 'outside' ? undefined : `it hears ${answer}; ${await within(resident!, 'ip route')}`;
        });
        assert.doesNotMatch(await ask(recluse!, clientAddress, 8099), /outside/);
        const send = (task: ListedTask, word: string, from = '') =>
          python(
            task,
            `import socket\ns = socket.socket(2, 2)\ns.bind(("${from}", 0))\ns.sendto(b"${word}", ("${clientAddress}", 8099))`,
          );
        // Nor by an address that is not its own.
        await python(recluse!, 'import os\nos.system("ip addr add 198.51.100.7/32 dev lo")');
        assert.equal(await send(recluse!, 'recluse', '198.51.100.7'), '');
        await eventually(async () => {
          assert.equal(await send(resident!, 'resident'), '');
          const answer = await ask(resident!, clientAddress, 8099);
          assert.doesNotMatch(answer, /recluse/);
          return answer === 'outside resident' ? undefined : answer;
        });
        for (const on of lab().hosts) {
          await eventually(() => networkDifferences(on));
        }
      } finally {
        await server.stop();
        await dockerOutput(host(0), 'service', 'rm', 'resident', 'recluse');
      }
      await dockerOutput(host(0), 'network', 'rm', 'attic');
    },
  );

  it('keep strangers out, by address and by name', async () => {
    const [stranger] = await runningOf(host(0), 'stranger');
    const [server] = await runningOf(host(0), 'web');
    assert.doesNotMatch(await ask(stranger!, addressOf(server!)), /^v1 /);
    assert.doesNotMatch(await ask(stranger!, 'web'), /^v1 /);
    const vip = await dockerOutput(
      host(0),
      'service',
      'inspect',
      '-f',
      '{{(index .Endpoint.VirtualIPs 0).Addr}}',
      'web',
    );
    assert.doesNotMatch(await ask(stranger!, vip.replace(/\/.*/, '')), /^v1 /);
  });

  it('are encrypted where kernels can, and refused with what is missing where none can', async () => {
    const obstacle = await ipsecUnsupportedReason(systemTools);
    const { code, stderr } = await docker(
      host(0),
      'cluster',
      ...['network', 'create', '-d', 'overlay', '--opt', 'encrypted', 'shut'],
    );
    if (obstacle === undefined) assert.equal(code, 0, stderr);
    else {
      assert.match(stderr, /Options.encrypted: no node of the cluster can encrypt \(.*CONFIG_INET_ESP.*\)/);
      for (const { name } of lab().hosts) assert.ok(stderr.includes(name), `${stderr} names ${name}`);
    }
  });

  it('lose no request to a virtual IP in a rolling update', async () => {
    const [caller] = await runningOf(host(0), 'caller');
    const load = within(
      caller!,
      "n=0; bad=0; while ! [ -e /tmp/over ]; do n=$((n+1)); printf 'GET / HTTP/1.0\\r\\n\\r\\n' | timeout 5 nc web 80 | grep -q '^v' || bad=$((bad+1)); done; echo $n $bad",
    );
    await dockerOutput(host(0), 'service', 'update', '-d', '--image', 'shoal/web:2', 'web');
    await eventually(async () => {
      const images = (await runningOf(host(0), 'web')).map((task) => task.Spec.ContainerSpec.Image);
      return images.length === 3 && images.every((image) => image.startsWith('shoal/web:2'))
        ? undefined
        : images.join(', ');
    });
    await within(caller!, 'touch /tmp/over');
    const [count, bad] = (await load).split(' ').map(Number);
    assert.ok(count! > 20, `${count} requests were made`);
    assert.equal(bad, 0, `${bad} of ${count} requests were lost`);
  });

  it('are put right when somebody else takes them away', async () => {
    const [caller] = await runningOf(host(0), 'caller');
    const { host: on } = await locateTask(lab(), caller!);
    await onHost(on, 'nft delete table ip shoal; ip link del shv0');
    await eventually(async () => {
      const seen = new Set<string>();
      for (let count = 0; count < 6; count++) seen.add(await ask(caller!, 'web'));
      return seen.size === 3 && !seen.has('') ? undefined : [...seen].join(', ');
    });
  });

  it('leave nothing behind: networks without tasks, and nodes that leave', async () => {
    const refused = await docker(host(0), 'cluster', 'network', 'rm', 'blue');
    assert.match(refused.stderr, /network \w+ is in use by service/);
    await dockerOutput(host(0), 'service', 'rm', 'stranger');
    await eventually(async () => {
      const { code, stderr } = await docker(host(0), 'cluster', 'network', 'rm', 'red');
      return code === 0 ? undefined : stderr;
    });
    const left = await shoal(host(2), 'swarm', 'leave');
    assert.equal(left.code, 0, left.stderr);
    const rest = await onHost(host(2), 'ip -br link; nft list tables ip; iptables -S DOCKER-USER; ip route');
    assert.doesNotMatch(rest, /shv0|shl\d|shoal|0x53000000|246\.19[6-9]/);
    await dockerOutput(host(0), 'service', 'rm', 'web', 'caller');
    await eventually(async () => {
      const { code, stderr } = await docker(host(0), 'cluster', 'network', 'rm', 'blue');
      return code === 0 ? undefined : stderr;
    });
    for (const on of [host(0), host(1)]) {
      await eventually(async () => {
        const links = await onHost(on, 'ip -br link; nft list tables ip');
        return /shv0|shl\d|shoal/.test(links) ? links : undefined;
      });
    }
  });
});
