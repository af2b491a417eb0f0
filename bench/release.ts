import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Lab } from '../src/lab/lab.js';
import { run as runProgram } from '../src/lab/run.js';
import { packageRoot } from '../src/model/package-root.js';
import { formCluster, startClient } from '../test/helpers/lab.js';
import { installProgram } from '../test/helpers/real-programs/programs.js';
import { type Costs, median, printTable } from './figures.js';

const options = {
  rounds: { type: 'string', default: '7' },
  engine: { type: 'string', default: '28.5+' },
  installation: { type: 'string' },
} as const;

/** Until nothing of a release uses the CPU any more. */
const rest_ms = 6_000;

/** Opens a connection every 25 ms, however long the others take, and prints when each response has arrived. */
const visitor = `const [host, port] = process.argv.slice(1);
const print = (text) => console.log(Date.now(), text);
setInterval(() => {
  const request = require('http').get({ host, port, path: '/release', agent: false, headers: { host: 'shop.test' } });
  request.on('error', () => print('failed')).on('response', async (response) => {
    const text = await require('stream/consumers').text(response).catch(() => '');
    print(response.statusCode === 200 && text ? text : 'failed');
  });
}, 25);`;

interface Deployer {
  title: string;
  port: number;
  /** How visitors reach the service, in the Compose file. */
  exposure: string;
  deploy(file: string): Promise<unknown>;
}

interface Release {
  served_s: number;
  ended_s: number;
  failed: number;
}

/** One changed file in a project with `build:`, deployed by Shoal and by Docker Compose on the same engine. */
export async function run(args: string[]): Promise<Costs> {
  const { values } = parseArgs({ args, options });
  const directory = mkdtempSync(join(tmpdir(), 'shoal-bench-release-'));
  let lab: Lab | undefined;
  try {
    const compose = await installCompose(directory);
    const { engine, installation } = values;
    lab = await Lab.up({
      name: 'brel',
      hosts: 1,
      engine,
      ...(installation && { installation }),
      sharedEngine: undefined,
      engineFlags: [],
      daemonFlags: [],
    });
    await formCluster(lab, 1);
    const host = lab.hosts[0]!;
    const shoal = (...words: string[]) =>
      runProgram(join(installation ?? packageRoot(), 'bin/shoal'), ['-H', `unix://${host.apiSocket}`, ...words]);
    // Releases before 0.5.0 have no `shoal deploy`.
    const deploy = (file: string) =>
      installation
        ? shoal('stack', 'deploy', '--build', '-c', file, basename(dirname(file)))
        : shoal('deploy', '--file', file);
    const route = 'deploy: {labels: {shoal.http.host: shop.test, shoal.http.plain: serve}}';
    return await compare(lab, directory, Number(values.rounds), [
      {
        title: 'docker compose up -d --build',
        port: 8081,
        exposure: 'ports: ["8081:80"]',
        deploy: (file) => compose(host.engineSocket, '--file', file, 'up', '--detach', '--build'),
      },
      { title: 'shoal deploy, with ports', port: 8082, exposure: 'ports: ["8082:80"]', deploy },
      { title: 'shoal deploy, with a hostname', port: 80, exposure: route, deploy },
    ]);
  } finally {
    await lab?.down();
    rmSync(directory, { recursive: true, force: true });
  }
}

async function installCompose(directory: string) {
  const [compose, buildx] = [await installProgram('docker-compose'), await installProgram('docker-buildx')];
  mkdirSync(join(directory, 'cli-plugins'));
  // conda-forge's build does not know its own version, which Compose checks.
  const metadata = JSON.stringify({ SchemaVersion: '0.1.0', Vendor: 'Docker Inc.', Version: 'v0.34.0' });
  const plugin = `#!/bin/sh\n[ "$1" != docker-cli-plugin-metadata ] || exec echo '${metadata}'\nexec ${buildx}/bin/docker-buildx "$@"\n`;
  writeFileSync(join(directory, 'cli-plugins/docker-buildx'), plugin, { mode: 0o755 });
  return (socket: string, ...args: string[]) =>
    runProgram(join(compose, 'bin/docker-compose'), args, {
      env: { ...process.env, DOCKER_CONFIG: directory, DOCKER_HOST: `unix://${socket}` },
    });
}

/** The deployers take turns. The first is the baseline, and the first round only creates the projects. */
async function compare(lab: Lab, directory: string, rounds: number, deployers: Deployer[]): Promise<Costs> {
  const releases = deployers.map((): Release[] => []);
  for (let round = 0; round <= rounds; round++)
    for (const [at, deployer] of deployers.entries()) {
      const [project, name] = [join(directory, `shop${at}`), `release-${at}-${round}`];
      const deploy = () => deployer.deploy(writeProject(project, deployer.exposure, name));
      if (round > 0) releases[at]!.push(await measure(lab, deployer.port, name, deploy));
      else await deploy();
      await setTimeout(rest_ms);
    }
  const figures = releases.map((all) => ({
    served_s: median(all.map(({ served_s }) => served_s)),
    ended_s: median(all.map(({ ended_s }) => ended_s)),
    failed: all.reduce((sum, { failed }) => sum + failed, 0),
  }));
  printTable(
    ['', 'until served', 'ratio', 'until the command ends', 'ratio', 'failed requests'],
    figures.map((one, at) => [
      deployers[at]!.title,
      ...(['served_s', 'ended_s'] as const).flatMap((time) => [
        `${one[time].toFixed(2)} s`,
        (one[time] / figures[0]![time]).toFixed(2),
      ]),
      String(one.failed),
    ]),
  );
  const [baseline, last] = [figures[0]!, figures.at(-1)!];
  return {
    'until served ÷ Compose': last.served_s / baseline.served_s,
    'until the command ends ÷ Compose': last.ended_s / baseline.ended_s,
  };
}

/** Returns the path of the Compose file. */
function writeProject(directory: string, exposure: string, release: string): string {
  mkdirSync(directory, { recursive: true });
  const files = {
    'compose.yaml': `services:\n  web:\n    build: .\n    ${exposure}\n`,
    Dockerfile: 'FROM shoal/web:1\nCOPY release /www/release\n',
    release,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  return join(directory, 'compose.yaml');
}

async function measure(lab: Lab, port: number, name: string, deploy: () => Promise<unknown>): Promise<Release> {
  const visitors = startClient(lab, [process.execPath, '-e', visitor, lab.hosts[0]!.address, String(port)]);
  try {
    await setTimeout(1_000);
    const began_ms = Date.now();
    await deploy();
    const ended_ms = Date.now();
    await setTimeout(2_000);
    const responses = (await visitors.stop()).split('\n').map((line) => line.split(' '));
    const first = responses.find(([, text]) => text === name);
    if (first === undefined) throw new Error(`${name} was not served at port ${port}`);
    return {
      served_s: (Number(first[0]) - began_ms) / 1000,
      ended_s: (ended_ms - began_ms) / 1000,
      failed: responses.filter(([, text]) => text === 'failed').length,
    };
  } finally {
    await visitors.stop();
  }
}
