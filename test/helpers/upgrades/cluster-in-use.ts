import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Host } from '../../../src/lab/hosts/host.js';
import type { Lab } from '../../../src/lab/lab.js';
import { eventually } from '../eventually.js';
import { docker, dockerOutput, shoalOutput } from '../lab.js';
import { converged, nodesOf, runningOf } from '../service.js';
import { changeNode } from './change-node.js';

const stack = `services:
  site:
    image: shoal/web:1
    deploy: { replicas: 2 }
    networks: [inner]
    configs: [page]
networks:
  inner: {}
configs:
  page: { file: ./page.txt }
`;

/**
 * Uses what a cluster offers, with every second command on another one of the managers, and removes it again. The first manager runs the previous release; `drained` is a node that runs tasks.
 */
export async function useInFull(lab: Lab, managers: readonly [Host, Host], drained: Host): Promise<void> {
  let turn = 0;
  const next = () => managers[turn++ % 2]!;
  const run = (...args: string[]) => dockerOutput(next(), ...args);
  const folder = lab.layout.directory;
  writeFileSync(join(folder, 'page.txt'), 'a page');
  writeFileSync(join(folder, 'stack.yaml'), `version: '3.8'\n${stack}`);

  await run('secret', 'create', 'password', join(folder, 'page.txt'));
  await run('config', 'create', 'page', join(folder, 'page.txt'));
  await run('network', 'create', '-d', 'overlay', '--attachable', 'outer');
  const uses = ['--secret', 'password', '--config', 'source=page,target=/page', '--network', 'outer'];
  await run('service', 'create', '-d', '--name', 'used', '--replicas', '2', ...uses, 'shoal/web:1');
  await run('stack', 'deploy', '-c', join(folder, 'stack.yaml'), 'whole');
  await converged(managers[0], 'used', 2);
  await run('service', 'scale', '-d', 'used=3');
  await converged(managers[1], 'used', 3);
  await run(
    'service',
    'update',
    '-d',
    '--image',
    'shoal/web:2',
    '--update-parallelism',
    '3',
    '--label-add',
    'a=b',
    'used',
  );
  await converged(managers[0], 'used', 3, ({ Spec }) => Spec.ContainerSpec.Image.startsWith('shoal/web:2'));
  await converged(managers[1], 'whole_site', 2);

  // One entry with a new version of the config and the update of its service, which the older managers apply too.
  writeFileSync(join(folder, 'page.txt'), 'another page');
  const deploy = ['stack', 'deploy', '-d', '--resolve-image=never', '-c', join(folder, 'stack.yaml'), 'whole'];
  assert.match(await shoalOutput(managers[0], ...deploy), /^Updating service whole_site/);
  writeFileSync(join(folder, 'page.txt'), 'a third page');
  assert.match(await shoalOutput(managers[1], ...deploy), /^Updating service whole_site/);
  const page = await dockerOutput(managers[0], 'config', 'inspect', '--format', '{{.ID}}', 'whole_page');
  await converged(managers[0], 'whole_site', 2, ({ Spec }) => JSON.stringify(Spec).includes(page));

  await changeNode(next(), drained, 'update', '--availability', 'drain', '--label-add', 'disk=ssd');
  const { ID } = (await nodesOf(managers[1])).find(({ Description }) => Description.Hostname === drained.name)!;
  await eventually(async () => {
    const left = (await runningOf(managers[0], 'used')).filter(({ NodeID }) => NodeID === ID);
    return left.length === 0 ? undefined : `${left.length} tasks on the drained node`;
  });
  await converged(managers[1], 'used', 3);
  await changeNode(next(), drained, 'update', '--availability', 'active', '--label-rm', 'disk');

  const [task] = await runningOf(managers[0], 'used');
  const runner = lab.host((await nodesOf(managers[0])).find((node) => node.ID === task!.NodeID)!.Description.Hostname);
  const read = ['exec', task!.Status.ContainerStatus!.ContainerID, 'cat', '/run/secrets/password', '/page'];
  assert.equal((await docker(runner, 'engine', ...read)).stdout, 'a pagea page');

  await run('service', 'rm', 'used');
  await run('stack', 'rm', 'whole');
  await run('secret', 'rm', 'password');
  await run('config', 'rm', 'page');
  await run('network', 'rm', 'outer');
}
