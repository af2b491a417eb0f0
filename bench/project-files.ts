import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { Lab } from '../src/lab/lab.js';
import { formCluster, shoalOutput } from '../test/helpers/lab.js';
import { ProjectDirectory } from '../test/helpers/project-directory.js';
import { median, printTable } from './figures.js';

const [files, file_bytes, rounds] = [10_000, 10_000, 5];

/** Deploys 100 MB in 10,000 files from a separate client, and compares with a stack that mounts nothing. */
export async function run(): Promise<void> {
  const project = new ProjectDirectory();
  for (let at = 0; at < files; at++) project.write({ [`site/${at % 100}/${at}`]: randomBytes(file_bytes) });
  const lab = await Lab.up({ name: 'bfil', hosts: 2, sharedEngine: undefined, engineFlags: [], daemonFlags: [] });
  const measure = async (stack: string, volumes: string, count = 1) => {
    const deploy = '{placement: {constraints: [node.role==worker]}}';
    project.write({
      'compose.yml': `services: {web: {image: "shoal/web:1", volumes: [${volumes}], deploy: ${deploy}}}`,
    });
    const samples: number[] = [];
    let output = '';
    while (samples.length < count) {
      const began_ms = performance.now();
      output = await shoalOutput(lab.hosts[0]!, 'stack', 'deploy', '--resolve-image=never', '-c', project.file, stack);
      samples.push(performance.now() - began_ms);
    }
    return [`${(median(samples) / 1000).toFixed(2)} s`, /Uploaded (.*)/.exec(output)?.[1] ?? 'nothing'];
  };
  try {
    await formCluster(lab, 1);
    const mount = '"./site:/site:ro"';
    const rows = [
      ['no files, first', ...(await measure('plain', ''))],
      ['files, first', ...(await measure('site', mount))],
      ['no files, unchanged', ...(await measure('plain', '', rounds))],
      ['files, unchanged', ...(await measure('site', mount, rounds))],
    ];
    project.write({ 'site/0/0': randomBytes(file_bytes) });
    printTable(['deployment', 'time', 'uploaded'], [...rows, ['one file changed', ...(await measure('site', mount))]]);
  } finally {
    await lab.down();
    rmSync(project.path, { recursive: true });
  }
}
