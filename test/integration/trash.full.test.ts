import assert from 'node:assert/strict';
import { splitWords } from '../../src/model/shell-words.js';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, formCluster, getFromClient, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import { useProjects } from '../helpers/project-directory.js';
import { nodesReady } from '../helpers/service.js';
import { commandIn } from '../helpers/suggested-commands.js';

const compose = `
version: "3.8"
services:
  db:
    image: shoal/web:1
    stop_grace_period: 1s
    volumes: ["data:/data"]
    secrets: [password]
    deploy: { placement: { constraints: [node.hostname==node2] } }
  web:
    image: shoal/web:1
    stop_grace_period: 1s
    ports: ["8080:80"]
    volumes: ["/anonymous"]
    deploy: { placement: { constraints: [node.hostname==node1] } }
volumes: { data: {} }
secrets: { password: { file: password } }
`;

describe('the trash on real engines', function () {
  this.timeout(300_000);
  const lab = useTestLab(2);
  const newProject = useProjects();
  const [manager, worker] = [() => lab().hosts[0]!, () => lab().hosts[1]!];
  const run = (line: string) => shoalOutput(manager(), ...splitWords(line));
  const inDatabase = (script: string) => shoal(manager(), 'exec', 'shop_db', 'sh', '-c', script);

  const awaitStack = () =>
    eventually(async () => {
      const { stdout, stderr } = await inDatabase(
        'cat /data/rows /run/secrets/password; wget -qO/dev/null http://web && echo',
      );
      if (stdout !== 'rows\nonly here\n') return stdout + stderr;
      return (await getFromClient(lab(), worker().address, 8080)) ? undefined : 'the published port does not respond';
    });

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(manager(), 2);
    const { file } = newProject({ 'compose.yml': compose, password: 'only here' });
    await dockerOutput(manager(), 'stack', 'deploy', '--resolve-image', 'never', '-c', file, 'shop');
    await eventually(async () => (await inDatabase('echo rows >/data/rows')).code === 0, 'the database runs');
    await awaitStack();
  });

  it("brings back a stack that Docker's client has removed, with its data, secret, network and port", async () => {
    await dockerOutput(manager(), 'stack', 'rm', 'shop');
    assert.match(await run('trash ls --format {{.Kind}}:{{.Name}}'), /^(volume:\S+anonymous\n)?stack:shop\n$/);
    await run('trash restore shop');
    await awaitStack();
  });

  it("brings back a cluster that Dokploy's installer has replaced, and its worker reconnects", async () => {
    await run("exec shop_web sh -c 'echo kept >/anonymous/file'");
    await dockerOutput(manager(), 'swarm', 'leave', '--force');
    await dockerOutput(manager(), 'swarm', 'init', '--advertise-addr', manager().address);
    assert.notEqual((await docker(manager(), 'cluster', 'secret', 'inspect', 'shop_password')).code, 0);
    const { stderr } = await shoal(manager(), 'trash', 'restore', 'cluster');
    for (const line of commandIn(stderr).split(' && ')) await run(line.replace('shoal ', ''));
    await nodesReady(manager(), 2);
    await awaitStack();
    assert.equal(await run('exec shop_web cat /anonymous/file'), 'kept\n');
  });
});
