import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import { run, tryRun } from '../../src/lab/run.js';
import { eventually } from '../helpers/eventually.js';
import {
  docker,
  dockerOutput,
  formCluster,
  networkDifferences,
  shoal,
  startClient,
  useTestLab,
} from '../helpers/lab.js';
import { converged, nodesReady } from '../helpers/service.js';
import { nodeProgram } from '../helpers/task-shell.js';

/** Says who asked, from which port, and who answers; and much more, in packets as large as they may be, as the question is. */
const server = `const more = ' '.repeat(100000);
const answer = (request, response) => {
  const { remoteAddress, remotePort } = request.socket;
  const words = [remoteAddress.replace('::ffff:', ''), remotePort, require('os').hostname(), more];
  request.resume().on('end', () => response.end(words.join(' ')));
};
require('http').createServer({ keepAliveTimeout: 600000 }, answer).listen(80);
process.on('SIGTERM', () => process.exit());`;

/**
 * Asks the URLs in turn, so many times or until it is told to stop, and waits for each answer as long as it takes. `kept`: on one connection to
 * each.
 */
const client = `const { Agent, request } = require('http');
const [how, times, ...urls] = process.argv.slice(1);
const agent = new Agent({ keepAlive: how === 'kept', maxSockets: 1 });
const seen = { answers: 0, errors: [], sources: [], connections: [], tasks: [] };
let going = true;
process.on('SIGTERM', () => { going = false; });
const note = (list, one) => list.includes(one) || list.push(one);
const ask = (url) => new Promise((done) => {
  request(url, { agent, method: 'POST' }, (response) => {
    let text = '';
    response.on('data', (part) => { text += part; }).on('end', () => {
      const [source, port, task] = text.split(' ', 3);
      seen.answers += 1; note(seen.sources, source); note(seen.connections, url + port); note(seen.tasks, task); done();
    });
  }).on('error', (error) => { seen.errors.push(error.message); done(); }).end(' '.repeat(100000));
});
(async () => {
  for (let turn = 0; going && turn < times; turn++) { await ask(urls[turn % urls.length]); await new Promise((go) => setTimeout(go, 20)); }
  console.log(JSON.stringify(seen)); process.exit();
})();`;

interface Seen {
  answers: number;
  errors: string[];
  sources: string[];
  connections: string[];
  tasks: string[];
}

/** One port of the client's to two nodes at once, and what each connection is answered, twice. */
const onePort = `const hosts = process.argv.slice(1);
const ask = (socket) => new Promise((done) => {
  let text = '';
  const hear = (part) => {
    const [head, body = ''] = (text += part).split('\\r\\n\\r\\n');
    if (body.length !== Number(/content-length: (\\d+)/i.exec(head)?.[1])) return;
    socket.off('data', hear);
    done(body.trim());
  };
  socket.on('data', hear);
  socket.write('GET / HTTP/1.1\\r\\nHost: x\\r\\n\\r\\n');
});
(async () => {
  const sockets = hosts.map((host) => require('net').connect({ host, port: 8081, localPort: 4444 }));
  for (let turn = 0; turn < 2; turn++) for (const socket of sockets) console.log(await ask(socket));
  process.exit();
})();`;

const onThird = 'node.hostname==node3';

describe('published ports between nodes on one link', function () {
  this.timeout(180_000);
  const lab = useTestLab(3, { daemonFlags: ['--data-plane', 'kernel'] });
  const host = (at: number) => lab().hosts[at] as Host;
  const must = (...args: string[]) => dockerOutput(host(0), ...args);
  const onHost = async (on: Host, command: string) => {
    const { stdout, stderr } = await on.exec(['sh', '-c', command]);
    return (stdout + stderr).trim();
  };
  const create = (name: string, ...args: string[]) => {
    return must('service', 'create', '-d', '--name', name, ...args, ...nodeProgram(server));
  };
  const outside = (...command: string[]) => {
    const [program = '', ...prefix] = lab().clientPrefix();
    return run(program, [...prefix, process.execPath, '-e', ...command]);
  };
  const urls = () => lab().hosts.map(({ address }) => `http://${address}:8080/`);
  const start = (how: 'kept' | 'new', ...to: string[]) => {
    const { stop } = startClient(lab(), [process.execPath, '-e', client, how, 'Infinity', ...to]);
    return async () => JSON.parse(await stop()) as Seen;
  };
  /** The same on one connection, from a container on a network of the first node's own engine. */
  const startContainer = (to: string) => {
    const engine = `docker -H unix://${host(0).engineSocket}`;
    const inside = `${engine} run --rm --network own -v /:/host:ro shoal/web:1 chroot /host`.split(' ');
    const { stop } = startClient(lab(), [...inside, process.execPath, '-e', client, 'kept', 'Infinity', to]);
    return async () => JSON.parse(await stop()) as Seen;
  };
  /** Every node reaches so many others past the tunnel. */
  const reaches = (count: number) =>
    eventually(async () => {
      for (const on of lab().hosts) {
        const ways = await onHost(on, 'ip route show root 246.198.0.0/16 proto 83');
        const found = ways.split('\n').filter((line) => line !== '').length;
        if (found !== count) return `${on.name} has ${found}: ${ways}`;
      }
      return undefined;
    });
  /** Waits until the kernel of each node leads the port to a task: nodes learn of one some time after the manager. User space hides the client. */
  const leadsToTask = (port: number, ...nodes: Host[]) =>
    eventually(async () => {
      const to = nodes.map(({ address }) => `http://${address}:${port}/`);
      const output = await outside(client, 'new', String(to.length), ...to);
      const { answers, sources } = JSON.parse(output) as Seen;
      return answers === to.length && sources.join() === lab().layout.clientAddress ? undefined : output;
    });
  /** How many packets each node has sent into the tunnel, other than probes of peers and their answers. */
  const tunnelled = async () => {
    const listings = await Promise.all(lab().hosts.map((on) => onHost(on, 'nft list table ip counting')));
    return listings.map((listing) => Number(/packets (\d+)/.exec(listing)![1]));
  };
  const countTunnelled = (on: Host) => {
    const probes = 'tcp dport { 9, 2377 } accept; tcp sport { 9, 2377 } accept';
    const chain = `type filter hook postrouting priority 300; ${probes}; oifname shv0 counter`;
    return onHost(on, `nft 'table ip counting { chain leaving { ${chain}; }; }'`);
  };
  /** The link lets nothing pass whose source is not the sender's own; '' as the command takes that back. */
  const filter = async (isOn: boolean) => {
    const rules = lab().hosts.map((on) => {
      const { bridgePort: switchPort } = lab().layout.host(on.index);
      return `iifname "${switchPort}" ip saddr != ${on.address} drop`;
    });
    const hook = 'type filter hook forward priority 0; policy accept;';
    const table = `table bridge test {\nchain forward {\n${hook}\n${rules.join('\n')}\n}\n}\n`;
    const name = lab().layout.bridgeNamespace;
    const words = isOn ? table : 'delete table bridge test\n';
    const { code, stderr } = await tryRun('ip', ['netns', 'exec', name, 'nft', '-f', '-'], { input: words });
    assert.equal(code, 0, stderr);
  };
  const verified = async () => {
    for (const on of lab().hosts) {
      await eventually(() => networkDifferences(on));
    }
  };

  before(async () => {
    await Promise.all(lab().hosts.map(countTunnelled));
    await formCluster(lab(), 1);
    await nodesReady(host(0), 3);
    await create('web', '--replicas', '3', '-p', '8080:80');
    await converged(host(0), 'web', 3);
    await reaches(2);
  });

  it('go past the tunnel, and tasks see the client’s own address', async () => {
    const before = await tunnelled();
    const { answers, errors, sources, tasks } = JSON.parse(await outside(client, 'new', '12', ...urls())) as Seen;
    assert.deepEqual([answers, errors, sources, tasks.length], [12, [], [lab().layout.clientAddress], 3]);
    assert.deepEqual(await tunnelled(), before);
    await verified();
  });

  it('tell apart one client port through two nodes to one task', async () => {
    await create('single', '-p', '8081:80', '--constraint', onThird);
    await converged(host(0), 'single', 1);
    await leadsToTask(8081, host(0), host(1));
    const answers = (await outside(onePort, host(0).address, host(1).address)).trim().split('\n');
    assert.equal(answers.length, 4);
    assert.ok(
      answers.every((answer) => answer.startsWith(lab().layout.clientAddress)),
      answers.join('; '),
    );
    assert.deepEqual(answers.slice(0, 2), answers.slice(2));
    assert.notEqual(answers[0], answers[1]);
    await must('service', 'rm', 'single');
  });

  it('give a neighbour that pretends to come by another node no answer, at no port', async () => {
    const [{ address }, published] = [host(1), 'nft list map ip shoal inside'];
    const ports = [...(await onHost(host(1), published)).matchAll(/tcp \. (\d+) :/g)].map(([, port]) => port!);
    assert.equal(ports.length, 1);
    const way = ['-n', lab().layout.clientNamespace, 'route'];
    const tracked = (action: string) =>
      onHost(host(1), `conntrack ${action} -s ${lab().layout.clientAddress} 2>/dev/null | grep 246.198.0.3`);
    await tracked('-D');
    await run('ip', [...way, 'add', '246.198.0.0/15', 'via', address]);
    try {
      for (const port of [...ports, '2377', '9']) {
        const asked = ['246.198.0.3', '246.199.0.3', '246.198.9.9'].map(async (pair) => {
          const ask = ['curl', '-s', '--max-time', '1', `http://${pair}:${port}/`];
          const [program = '', ...prefix] = lab().clientPrefix();
          const { code } = await tryRun(program, [...prefix, ...ask]);
          assert.notEqual(code, 0, `${pair}:${port}`);
        });
        await Promise.all(asked);
      }
      assert.equal(await tracked('-L'), '', 'a packet was forwarded to the task');
    } finally {
      await run('ip', [...way, 'del', '246.198.0.0/15']);
    }
  });

  it('take the tunnel where the link lets no foreign source pass, and come back: no connection is cut, none is lost', async () => {
    await create('hidden', '-p', '8082:80', '--label', 'shoal.lb.source=masquerade', '--constraint', onThird);
    await create('far', '-p', '8084:80', '--constraint', onThird);
    for (const [name, port] of Object.entries({ hidden: 8082, far: 8084 })) {
      await converged(host(0), name, 1);
      await eventually(async () => {
        const rules = await onHost(host(0), `nft list chain ip shoal pub_tcp_${port}`);
        return /246\.198\.0\.[23]\b/.test(rules) ? undefined : rules;
      });
    }
    await leadsToTask(8084, host(0));
    const { code, stderr } = await docker(host(0), 'engine', 'network', 'create', 'own');
    assert.equal(code, 0, stderr);
    const at = (port: number) => `http://${host(0).address}:${port}/`;
    const clients = [
      start('kept', ...urls()),
      start('new', ...urls()),
      start('kept', at(8082)),
      startContainer(at(8084)),
    ];
    await filter(true);
    try {
      await reaches(0);
      const before = await tunnelled();
      await eventually(async () =>
        (await tunnelled()).every((sent, at) => sent > before[at]! + 20) ? undefined : 'idle',
      );
      await verified();
    } finally {
      await filter(false);
    }
    await reaches(2);
    const seen = await Promise.all(clients.map((stop) => stop()));
    assert.deepEqual(
      seen.map(({ errors }) => errors),
      [[], [], [], []],
    );
    const [kept, fresh, hidden, inContainer] = seen as [Seen, Seen, Seen, Seen];
    assert.deepEqual([kept.sources, fresh.sources], Array(2).fill([lab().layout.clientAddress]));
    assert.equal(kept.connections.length, 3, 'one connection to each node, from the first request to the last');
    assert.equal(hidden.connections.length, 1, 'one whose client the task does not see');
    assert.equal(inContainer.connections.length, 1, 'one of a container on a network of the engine');
    await must('service', 'rm', 'hidden', 'far');
  });

  it('take the tunnel where a node’s own firewall refuses on the link what it does not know', async () => {
    // Not in DOCKER-USER, which packets from other nodes skip.
    const rule = 'FORWARD -i eth0 -p tcp -m conntrack ! --ctorigdstport 8080 -j';
    const ends = ['DROP', 'REJECT', 'REJECT --reject-with tcp-reset'];
    const onAll = (action: string) =>
      Promise.all(lab().hosts.map((on, at) => onHost(on, `iptables-legacy -w ${action} ${rule} ${ends[at]}`)));
    assert.deepEqual(await onAll('-I'), ['', '', '']);
    try {
      await reaches(0);
      const { answers, errors } = JSON.parse(await outside(client, 'new', '12', ...urls())) as Seen;
      assert.deepEqual([answers, errors], [12, []]);
    } finally {
      await onAll('-D');
    }
    await reaches(2);
  });

  it('leave other machines that have addresses of their block within reach of containers', async () => {
    const machine = '246.198.7.7';
    const inClient = (...words: string[]) => run('ip', ['-n', lab().layout.clientNamespace, 'address', ...words]);
    const way = `${machine} via ${lab().layout.clientAddress}`;
    const ask = ['timeout', '3', 'wget', '-qO-', `http://${machine}/`];
    await inClient('add', `${machine}/32`, 'dev', 'lo');
    const { stop } = startClient(lab(), [process.execPath, '-e', server]);
    assert.equal(await onHost(host(0), `ip route add ${way}`), '');
    try {
      await eventually(async () => {
        const { stdout, stderr } = await docker(host(0), 'engine', 'run', '--rm', 'shoal/web:1', ...ask);
        return stdout.startsWith(host(0).address) ? undefined : stderr;
      }, 20_000);
    } finally {
      await stop();
      await onHost(host(0), `ip route del ${way}`);
      await inClient('del', `${machine}/32`, 'dev', 'lo');
    }
  });

  it('leave nothing of it on a node that leaves', async () => {
    const { code, stderr } = await shoal(host(2), 'swarm', 'leave');
    assert.equal(code, 0, stderr);
    const left = await onHost(host(2), 'ip route show table all; ip rule; nft list tables');
    assert.doesNotMatch(left, /246\.19[6-9]\.|proto 83|529[89]:|530[01]:|shoal/);
  });

  it('reach a node that came back, though the managers still know it as it was', async () => {
    const token = await must('swarm', 'join-token', '-q', 'worker');
    const { code, stderr } = await shoal(host(2), 'swarm', 'join', '--token', token, `${host(0).address}:2377`);
    assert.equal(code, 0, stderr);
    await create('again', '-p', '8083:80', '--constraint', onThird);
    await converged(host(0), 'again', 1);
    await eventually(async () => {
      const ways = await onHost(host(0), 'ip route show root 246.198.0.0/16 proto 83');
      return ways.includes(`246.198.0.5 via ${host(2).address}`) ? undefined : ways;
    });
    await verified();
    const url = `http://${host(0).address}:8083/`;
    const { answers, errors } = JSON.parse(await outside(client, 'new', '4', url)) as Seen;
    assert.deepEqual([answers, errors], [4, []]);
    await verified();
  });
});
