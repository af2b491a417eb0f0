import assert from 'node:assert/strict';
import { createNodeEncryptionController } from '../../../src/features/node-encryption/controller.js';
import { checkJoiningEncryption } from '../../../src/manager/ca/rpc-handlers.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { systemRandom } from '../../../src/model/random.js';
import { generateKeys } from '../../../src/network/wireguard/config.js';
import { cli } from '../../helpers/cli.js';
import { ReleasingCluster } from '../../helpers/deployments/releasing-cluster.js';
import { argumentsIn } from '../../helpers/suggested-commands.js';

describe('node encryption', () => {
  let cluster: ReleasingCluster;
  /** What the nodes report, by hostname. */
  let faults: Record<string, object>;
  let phases: string[];
  afterEach(() => cluster.api.stop());

  const nodes = () => [...cluster.store.list('Node')];
  const phase = () => cluster.store.cluster()!.NodeEncryption;
  const { publicKey: PublicKey } = generateKeys();

  /** The nodes report, and a new leader takes a step. */
  function step(): void {
    for (const node of nodes()) {
      const HeardFrom = phase() === 'checking' ? nodes().map((one) => one.Number) : [];
      const WireGuard = { PublicKey, Phase: phase(), HeardFrom, ...faults[node.Description!.Hostname] };
      const Node = { ...node, Description: { ...node.Description, WireGuard } };
      cluster.api.backend.commit({ Operations: [{ Action: 'observe', Node }], Origin: 'dispatcher' });
    }
    const { transactions } = createNodeEncryptionController({} as never)!.plan(
      cluster.store,
      cluster.clock.now(),
      systemRandom,
    );
    for (const transaction of transactions) cluster.api.backend.commit(transaction);
  }
  function settle(): void {
    for (let count = 0; count < 5; count++) step();
  }
  function setNode(ID: string, Hostname: string, Addr: string, State: 'ready' | 'down' = 'ready'): void {
    const known = cluster.store.get('Node', ID);
    const Node = {
      ID,
      Spec: { Role: 'worker' as const, Availability: 'active' as const },
      ...known,
      Status: { ...known?.Status, State, Addr },
      Description: { ...nodes()[0]!.Description, Hostname },
    };
    cluster.api.backend.commit({
      Operations: [{ Action: known ? 'observe' : 'create', ID, Node }],
      Origin: 'dispatcher',
    });
  }
  async function start(prefix: string, count = 3): Promise<void> {
    cluster = await new ReleasingCluster(1, { monotonic_ms: () => cluster?.clock.now() ?? 0 }).start();
    [faults, phases] = [{}, ['off']];
    cluster.store.watch(() => void (phases.at(-1) !== (phase() ?? 'off') && phases.push(phase() ?? 'off')));
    const [first, ...others] = nodes();
    for (const { ID } of others)
      cluster.api.backend.commit({ Operations: [{ Action: 'remove', Kind: 'Node', ID }], Origin: 'api' });
    for (let at = 1; at <= count; at++) setNode(at === 1 ? first!.ID : `n${at}`, `n${at}`, prefix + at);
  }
  const follow = (text: string) =>
    cli(cluster, argumentsIn(text, 'swarm update --node-encryption'), {
      onSleep: () => {
        step();
        cluster.pass(5);
      },
    });
  const turn = (value: string) => follow(`shoal swarm update --node-encryption ${value}`);
  const join = (WireGuardProblem: string) => () =>
    checkJoiningEncryption(complete('JoinRequest', { WireGuardProblem }), cluster.store);

  it('is on from the start at a public address, and refuses machines that cannot encrypt', async () => {
    await start('203.0.113.', 1);
    settle();
    assert.deepEqual(phases, ['off', 'on']);
    join('')();
    assert.throws(join('no wg'), /no wg\. Fix that and join again\..* shoal swarm update --node-encryption off$/);
    faults.n1 = { Problem: 'no wg' };
    settle();
    assert.match((await cluster.shoal('status')).out, /note: n1 cannot use WireGuard, so no other node can join/);
    assert.throws(join(''), /its manager n1 cannot use WireGuard: no wg/);
    assert.equal((await turn('off')).code, 0);
    join('no wg')();
  });

  it("warns about a URL without TLS at a node's public address", async () => {
    await start('203.0.113.');
    setNode('n3', 'n3', '10.0.0.3');
    const urls = ['http://203.0.113.2:9000', 'https://203.0.113.2', 'http://203.0.113.9', 'http://10.0.0.3'];
    for (const [at, url] of urls.entries()) {
      const flags = `--name web${at} -l shoal.http.host=web${at}.test --http-forward-auth ${url}`;
      const { code, err } = await cluster.shoal(`service create -d --no-resolve-image ${flags} nginx`);
      assert.equal(code, 0, err);
      assert.equal(
        /the public address of n\d, so other nodes may send its requests in clear text/.test(err),
        at === 0,
        url,
      );
    }
  });

  it("warns about a variable with a node's address, except at an ingress port", async () => {
    await start('203.0.113.');
    settle();
    const values = [
      'postgres://app:secret@203.0.113.2:5432',
      '203.0.113.2:8080',
      '203.0.113.9:5432',
      '203.0.113.2',
      'https://203.0.113.2:8443',
    ];
    const flags = values.map((value, at) => `-e URL${at}=${value}`).join(' ');
    const { err } = await cluster.shoal(`service create -d --no-resolve-image --name web -p 8080:80 ${flags} nginx`);
    assert.deepEqual(err.match(/URL\d of [^,]*/g), ['URL0 of web names 203.0.113.2:5432 on n2']);
  });

  it('warns about a port in host mode or at a fixed address, unless that is a loopback address', async () => {
    await start('203.0.113.');
    settle();
    for (const [port, warns] of [
      ['mode=host,target=80,published=8080', true],
      ['203.0.113.2:8081:80', true],
      ['127.0.0.1:8082:80', false],
      ['0.0.0.0:8083:80', false],
      ['8084:80', false],
    ] as const) {
      const { code, err } = await cluster.shoal(`service create -d --no-resolve-image -p ${port} nginx`);
      assert.deepEqual([code, /bypass node encryption/.test(err)], [0, warns], `${port}: ${err}`);
    }
  });

  it("warns about a service on the host's network, and status lists all that bypass encryption without failing", async () => {
    await start('203.0.113.');
    settle();
    const create = (flags: string) => cluster.shoal(`service create -d --no-resolve-image --replicas 0 ${flags} nginx`);
    await create('--name web -p 8080:80');
    assert.doesNotMatch((await cluster.shoal('status')).out, /does not cover/);
    assert.match((await create('--name agent --network host')).err, /agent uses the host's network.*bypass node/);
    await create('--name db -p mode=host,target=5432,published=5432');
    const { code, out } = await cluster.shoal('status');
    assert.match(out, /Node encryption does not cover all traffic of agent(,| and) db/);
    assert.equal(code, 0, out);
  });

  for (const prefix of ['10.0.0.', '100.64.0.', 'fd00::']) {
    it(`stays off without a warning at ${prefix}x`, async () => {
      await start(prefix);
      settle();
      assert.deepEqual(phases, ['off']);
      assert.doesNotMatch((await cluster.shoal('status')).out, /encrypted/);
    });
  }

  it('is suggested after it was turned off, switches in steps, and survives the loss of its label', async () => {
    await start('203.0.113.');
    cluster.setCluster({ Spec: { ...cluster.store.cluster()!.Spec!, Labels: { 'shoal.node-encryption': 'off' } } });
    settle();
    const { out } = await cluster.shoal('status');
    assert.match(out, /note: Traffic between nodes is not encrypted/);
    assert.match((await follow(out)).out, /Node encryption is on/);
    cluster.setCluster({ Spec: { ...cluster.store.cluster()!.Spec!, Labels: {} } });
    settle();
    assert.equal(phase(), 'on');
    assert.match((await turn('off')).err, /anyone on the path/);
    assert.deepEqual(phases, ['off', 'checking', 'sending', 'on', 'sending', 'checking', 'off']);
  });

  it('comes on by itself between public addresses, but only once every node can use WireGuard', async () => {
    await start('203.0.113.');
    faults.n3 = { HeardFrom: [], Problem: 'no wg' };
    settle();
    assert.match((await cluster.shoal('status')).out, /n3 cannot use WireGuard, so traffic .* is not encrypted yet/);
    setNode('n3', 'n3', '203.0.113.3', 'down');
    settle();
    assert.deepEqual(phases, ['off', 'checking'], 'n3 would be cut off on its return');
    delete faults.n3;
    setNode('n3', 'n3', '203.0.113.3');
    settle();
    assert.deepEqual(phases, ['off', 'checking', 'sending', 'on']);
  });

  it('comes on without a node that is down after the command that status suggests', async () => {
    await start('203.0.113.');
    setNode('n3', 'n3', '203.0.113.3', 'down');
    settle();
    const { out } = await cluster.shoal('status');
    assert.match(out, /the check of the paths waits for n3\n/);
    assert.match((await follow(out)).out, /Node encryption is on/);
  });

  it('sends nothing through WireGuard while a path or a node fails, and names it', async () => {
    await start('10.0.0.');
    faults.n3 = { HeardFrom: [nodes()[0]!.Number] };
    settle();
    const { code, err } = await turn('on');
    assert.deepEqual([code, phase()], [1, 'checking']);
    assert.match(err, /No encrypted probe has arrived from n2 to n3\./);
    faults.n3 = { HeardFrom: [], Problem: 'no wg' };
    assert.match((await turn('on')).err, /n3 cannot use WireGuard.*\n +Cause: no wg/);
    assert.equal((await follow(err)).code, 0);
    assert.deepEqual(phases, ['off', 'checking', 'off']);
  });

  it('accepts clear text until a slow node has stopped sending it, but does not wait for one that is down', async () => {
    await start('203.0.113.');
    faults.n3 = { Phase: 'checking' };
    settle();
    assert.equal(phase(), 'sending');
    assert.match((await cluster.shoal('status')).out, /node encryption waits for n3\n/);
    setNode('n3', 'n3', '203.0.113.3', 'down');
    assert.match((await turn('on')).err, /switched only on their return: n3\n/);
    assert.equal(phase(), 'on');
  });

  it('is refused, and clear text is reported, while a node has no tunnel', async () => {
    await start('203.0.113.');
    faults.n2 = { PublicKey: '', Problem: 'no root' };
    settle();
    assert.match((await turn('on')).err, /was not changed.* n2 \(no root\)/);
    assert.match((await cluster.shoal('status')).out, /warning: Traffic between nodes is not encrypted/);
    assert.deepEqual(phases, ['off']);
  });
});
