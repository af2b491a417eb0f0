import { randomBytes } from 'node:crypto';
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Lab } from '../src/lab/lab.js';
import { run as runProgram } from '../src/lab/run.js';
import { packageRoot } from '../src/model/package-root.js';
import { formCluster } from '../test/helpers/lab.js';
import { ProjectDirectory } from '../test/helpers/project-directory.js';
import { installProgram } from '../test/helpers/real-programs/programs.js';
import { median, printTable } from './figures.js';

const [file_bytes, rounds] = [10_000, 5];

/** Times `shoal deploy` beside `docker compose up -d --build --wait` on one engine, in turns. Each has its own files, so they share no cache. */
export async function run(): Promise<void> {
  const client = new ProjectDirectory();
  const lab = await Lab.up({ name: 'bbld', hosts: 1, sharedEngine: undefined, engineFlags: [], daemonFlags: [] });
  try {
    await formCluster(lab, 1);
    mkdirSync(join(client.path, 'cli-plugins'));
    const plugin = (name: string) => join(client.path, 'cli-plugins', name);
    symlinkSync(join(await installProgram('docker-compose'), 'bin/docker-compose'), plugin('docker-compose'));
    // The package of Buildx does not know its version, and Compose checks that.
    const metadata = '{"SchemaVersion": "0.1.0", "Vendor": "Docker Inc.", "Version": "v0.34.0"}';
    const buildx = join(await installProgram('docker-buildx'), 'bin/docker-buildx');
    const script = `#!/bin/sh\n[ "$1" = docker-cli-plugin-metadata ] && echo '${metadata}' || exec ${buildx} "$@"\n`;
    writeFileSync(plugin('docker-buildx'), script, { mode: 0o755 });
    const { apiSocket, engineSocket } = lab.hosts[0]!;
    const env = {
      DOCKER_CONFIG: client.path,
      XDG_CACHE_HOME: client.path,
      DOCKER_HOST: `unix://${engineSocket}`,
      SHOAL_HOST: `unix://${apiSocket}`,
    };
    const peers: Record<string, Deploy> = {
      shoal: (name, file) => runProgram(join(packageRoot(), 'bin/shoal'), ['deploy', '-p', name, '-f', file], { env }),
      compose: (name, file) =>
        runProgram('docker', ['compose', '-p', name, '-f', file, 'up', '-d', '--build', '--wait'], { env }),
    };
    const rows = [...(await measure(peers, 10)), ...(await measure(peers, 10_000))];
    printTable(['files', 'deployment', 'Shoal', 'Compose', 'ratio'], rows);
  } finally {
    await lab.down();
    rmSync(client.path, { recursive: true });
  }
}

type Deploy = (name: string, file: string) => Promise<unknown>;

async function measure(peers: Record<string, Deploy>, files: number): Promise<string[][]> {
  const steps = ['first build', 'nothing changed', 'one file changed'];
  const samples = new Map<string, number[]>();
  for (let round = 0; round < rounds; round++) {
    for (const [peer, deploy] of Object.entries(peers)) {
      const project = new ProjectDirectory();
      for (let at = 0; at < files; at++) project.write({ [`site/${at % 100}/${at}`]: randomBytes(file_bytes) });
      project.write({
        Dockerfile: 'FROM shoal/web:1\nCOPY site /site\nCMD ["httpd", "-f"]\n',
        'compose.yml': 'services: {web: {build: ., init: true, expose: [80]}}',
      });
      for (const step of steps) {
        if (step === 'one file changed') project.write({ 'site/0/0': randomBytes(file_bytes) });
        const began_ms = performance.now();
        await deploy(`${peer}${files}r${round}`, project.file);
        samples.getOrInsert(`${peer} ${step}`, []).push((performance.now() - began_ms) / 1000);
      }
      rmSync(project.path, { recursive: true });
    }
  }
  return steps.map((step) => {
    const [ours, theirs] = Object.keys(peers).map((peer) => median(samples.get(`${peer} ${step}`)!)) as [
      number,
      number,
    ];
    return [String(files), step, `${ours.toFixed(2)} s`, `${theirs.toFixed(2)} s`, (ours / theirs).toFixed(2)];
  });
}
