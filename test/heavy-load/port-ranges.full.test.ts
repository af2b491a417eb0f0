import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { tryRun } from '../../src/lab/run.js';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, formCluster, getFromClient, networkDifferences, shoalOutput } from '../helpers/lab.js';
import { askCommand, serveIn } from '../helpers/network/port-clients.js';
import { converged, type ListedTask, nodesOf, nodesReady, removeService, runningOf } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';

describe('ports of the nodes', function () {
  this.timeout(240_000);
  const lab = useSharedLab();
  const host = (at: number) => lab().hosts[at] as Host;
  const onHost = async (on: Host, command: string) => (await on.exec(['sh', '-c', command])).stdout.trim();
  const containerOf = (task: ListedTask) => task.Status.ContainerStatus!.ContainerID;
  const create = ['service', 'create', '-d', '--no-resolve-image'];

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(host(0), 3);
  });

  it('lead to the service that publishes them, also where a task had one before', async () => {
    await dockerOutput(
      host(0),
      ...create,
      '--name=first',
      '--constraint=node.hostname==node2',
      '-p18080:80',
      'shoal/web:1',
    );
    const [first] = await converged(host(0), 'first', 1);
    const port = Number(/tcp \. (\d+) :/.exec(await onHost(host(1), 'nft list map ip shoal inside'))![1]);
    await dockerOutput(
      host(0),
      ...create,
      '--name=second',
      '--constraint=node.hostname==node3',
      `-p${port}:80`,
      'shoal/web:2',
    );
    const versionsAt = async (at: number) => {
      const get = (on: Host, address: string) => onHost(on, `curl -s --max-time 3 http://${address}:${at}/`);
      const fromBridge = [
        'exec',
        containerOf(first!),
        'timeout',
        '3',
        'wget',
        '-qO-',
        `http://${host(1).address}:${at}/`,
      ];
      const answers = await Promise.all([
        ...lab().hosts.flatMap((on) => [
          getFromClient(lab(), on.address, at),
          get(on, '127.0.0.1'),
          get(on, host(1).address),
        ]),
        docker(host(1), 'engine', ...fromBridge).then(({ stdout }) => stdout),
      ]);
      return answers.map((answer) => answer?.slice(0, 2) || '-');
    };
    const allAnswer = async (at: number, version: string) => {
      const versions = await versionsAt(at);
      return versions.every((one) => one === version) ? undefined : `port ${at}: ${versions}`;
    };
    const bothAnswer = () => eventually(async () => (await allAnswer(port, 'v2')) ?? allAnswer(18_080, 'v1'));
    await bothAnswer();

    await host(1).signalDaemon('SIGTERM');
    await eventually(async () => ((await host(1).isDaemonUp()) ? 'the daemon runs' : undefined));
    await host(1).startDaemon();
    await bothAnswer();
    assert.deepEqual(
      (await runningOf(host(0), 'first')).map(({ ID }) => ID),
      [first!.ID],
    );

    await dockerOutput(host(0), 'service', 'scale', '-d', 'second=0');
    await eventually(() => allAnswer(port, '-'));
    for (const name of ['first', 'second']) await removeService(host(0), name);
  });

  /** Waits until the first, a middle and the last port lead to their targets, from outside through every node and on every node's loopback. */
  async function expectRange(service: string, replicas: number, protocol: string, published: number, target: number) {
    const offsets = [0, 5_000, 9_999];
    const nodes = await nodesOf(host(0));
    const tasks = await converged(host(0), service, replicas);
    for (const task of tasks) {
      const on = lab().host(nodes.find(({ ID }) => ID === task.NodeID)!.Description.Hostname);
      await serveIn(
        on,
        containerOf(task),
        protocol,
        task.ID,
        offsets.map((at) => target + at),
      );
    }
    const places = (addresses: string[]) =>
      addresses.flatMap((address) => offsets.map((at) => `${address}:${published + at}`));
    await eventually(async () => {
      const [program = '', ...args] = [
        ...lab().clientPrefix(),
        ...askCommand(protocol, places(lab().hosts.map(({ address }) => address))),
      ];
      const outputs = await Promise.all([
        tryRun(program, args),
        ...lab().hosts.map((on) => on.exec(askCommand(protocol, places(['127.0.0.1', '::1', on.address])))),
      ]);
      const answers = outputs.flatMap(({ stdout }) => JSON.parse(stdout) as string[]);
      const isRight = answers.every((answer, at) => answer.startsWith(`${target + offsets[at % offsets.length]!} `));
      return isRight && tasks.every(({ ID }) => answers.some((answer) => answer.endsWith(ID)))
        ? undefined
        : answers.join();
    });
    for (const on of lab().hosts) {
      assert.equal(await onHost(on, 'cat /proc/[0-9]*/comm 2>/dev/null | grep -c docker-proxy'), '0', on.name);
      await eventually(() => networkDifferences(on));
    }
  }

  it('serve 10,000 UDP ports on every node without a process for any, and leave room for other tasks', async () => {
    const began = performance.now();
    await dockerOutput(
      host(0),
      ...create,
      '--name=turn',
      '--replicas=2',
      '-p32768-42767:50000-59999/udp',
      'shoal/web:1',
    );
    for (const on of lab().hosts)
      await eventually(async () =>
        (await onHost(on, 'nft list chains ip')).includes('pub_udp_32768_42767') ? undefined : on.name,
      );
    console.log(`      published on all nodes after ${Math.round(performance.now() - began)} ms`);
    await expectRange('turn', 2, 'udp', 32_768, 50_000);
    // The engine would try the ports of the range first.
    await dockerOutput(host(0), ...create, '--name=other', '--mode=global', '-p5353:53/udp', 'shoal/web:1');
    await converged(host(0), 'other', 3);
    assert.doesNotMatch(await shoalOutput(host(0), 'service', 'ps', 'other'), /Failed|Rejected/);
    for (const name of ['turn', 'other']) await removeService(host(0), name);
  });

  it('serve 10,000 TCP ports of a stack file, also after an update', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'shoal-ports-'));
    try {
      for (const image of ['shoal/web:1', 'shoal/web:2']) {
        const ftp = {
          image,
          ports: ['20000-29999:20000-29999'],
          deploy: { update_config: { order: 'start-first', monitor: '1s' } },
        };
        writeFileSync(join(folder, 'stack.yml'), JSON.stringify({ services: { ftp } }));
        await shoalOutput(
          host(0),
          'stack',
          'deploy',
          '--resolve-image=never',
          '-c',
          join(folder, 'stack.yml'),
          'files',
        );
        await converged(host(0), 'files_ftp', 1, ({ Spec }) => Spec.ContainerSpec.Image.startsWith(image));
      }
      await expectRange('files_ftp', 1, 'tcp', 20_000, 20_000);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });
});
