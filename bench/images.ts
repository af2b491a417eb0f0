import { randomFillSync } from 'node:crypto';
import { createWriteStream } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { parseArgs } from 'node:util';
import type { Host } from '../src/lab/hosts/host.js';
import { importImage } from '../src/lab/image.js';
import { Lab } from '../src/lab/lab.js';
import { run as runCommand } from '../src/lab/run.js';
import { writeTar } from '../src/model/encoding/write-tar.js';
import { formCluster } from '../test/helpers/lab.js';
import { createService, removeService, tasksOf } from '../test/helpers/service.js';
import { median, printTable } from './figures.js';

const megabyte = 1_000_000;
const piece_bytes = megabyte;

/**
 * How long an image that only one node has takes to reach one other node, and to reach all others at the same time. The links of all hosts are limited, or
 * the machine's processors would be what is measured.
 */
export async function run(args: string[]): Promise<void> {
  const { values } = parseArgs({
    args,
    options: {
      nodes: { type: 'string', default: '10' },
      megabytes: { type: 'string', default: '50' },
      rate: { type: 'string', default: '10mbit' },
      rounds: { type: 'string', default: '3' },
    },
  });
  const nodes = Number(values.nodes);
  const lab = await Lab.up({
    name: 'bimages',
    hosts: nodes + 1,
    sharedEngine: undefined,
    engineFlags: [],
    daemonFlags: [],
  });
  try {
    await formCluster(lab, 1);
    const [source] = lab.hosts as [Host];
    for (const host of lab.hosts) await limitLink(lab, host, values.rate);
    const times: Record<'one' | 'all', { seconds: number[]; sent: number[] }> = {
      one: { seconds: [], sent: [] },
      all: { seconds: [], sent: [] },
    };
    for (let round = 0; round < Number(values.rounds); round++) {
      for (const many of ['one', 'all'] as const) {
        const image = `bench/${many}:${round}`;
        await importRandomImage(lab, source, image, Number(values.megabytes));
        const before_bytes = await sentBytes(source);
        times[many].seconds.push(await distribute(source, image, many === 'one' ? 1 : nodes));
        times[many].sent.push((await sentBytes(source)) - before_bytes);
      }
    }
    const [one, all] = [median(times.one.seconds), median(times.all.seconds)];
    const row = (name: string, { seconds, sent }: (typeof times)['one']) => [
      name,
      `${median(seconds).toFixed(1)} s`,
      `${(median(sent) / megabyte).toFixed(0)} MB`,
    ];
    printTable(
      ['', 'until all run', 'sent by the source'],
      [row('one node', times.one), row(`${nodes} nodes`, times.all)],
    );
    console.log(`ratio ${(all / one).toFixed(2)}`);
  } finally {
    await lab.down();
  }
}

/** What the host sends; what it receives is what others send. Acknowledgements do not wait behind data, as in the fair queues of real machines. */
async function limitLink(lab: Lab, host: Host, rate: string): Promise<void> {
  const { namespace } = lab.layout.host(host.index);
  const [acknowledgements, data] = ['1:10', '1:20'];
  const isSmall = 'u32 match u16 0 0xff80 at 2'; // an IP packet of less than 128 bytes
  for (const command of [
    'qdisc add dev eth0 root handle 1: htb default 20',
    `class add dev eth0 parent 1: classid 1:1 htb rate ${rate}`,
    `class add dev eth0 parent 1:1 classid ${acknowledgements} htb rate 100kbit ceil ${rate} prio 0`,
    `class add dev eth0 parent 1:1 classid ${data} htb rate 100kbit ceil ${rate} prio 1`,
    `qdisc add dev eth0 parent ${data} pfifo limit 80`,
    `filter add dev eth0 parent 1: protocol ip prio 1 ${isSmall} flowid ${acknowledgements}`,
  ])
    await runCommand('ip', ['netns', 'exec', namespace, 'tc', ...command.split(' ')]);
}

/** The lab's image with a file of random bytes, so that nothing can be compressed or shared. */
async function importRandomImage(lab: Lab, host: Host, image: string, megabytes: number): Promise<void> {
  const file = join(lab.layout.directory, 'random.tar');
  function* pieces() {
    for (let at = 0; at < megabytes; at++) yield randomFillSync(Buffer.allocUnsafe(piece_bytes));
  }
  const archive = writeTar((add) => add({ name: 'random', size: megabytes * piece_bytes }, Readable.from(pieces())));
  await pipeline(archive, createWriteStream(file));
  await importImage(file, host.engineSocket, new Map([[image, 'bench']]));
}

/** Seconds until `count` nodes besides the source have created a container of the image. */
async function distribute(source: Host, image: string, count: number): Promise<number> {
  const began_ms = performance.now();
  await createService(source, {
    Name: 'bench',
    TaskTemplate: {
      ContainerSpec: { Image: image, Command: ['/random'] },
      Placement: { Constraints: [`node.hostname!=${source.name}`], MaxReplicas: 1 },
      RestartPolicy: { Condition: 'none' },
    },
    Mode: { Replicated: { Replicas: count } },
  });
  // The image has no program, so its tasks fail once they have it.
  while ((await tasksOf(source, 'bench')).filter(({ Status }) => Status.State === 'failed').length < count)
    await new Promise((resolve) => setTimeout(resolve, 200));
  const seconds = (performance.now() - began_ms) / 1000;
  await removeService(source, 'bench');
  return seconds;
}

async function sentBytes(host: Host): Promise<number> {
  const { stdout } = await host.exec(['cat', '/sys/class/net/eth0/statistics/tx_bytes']);
  return Number(stdout);
}
