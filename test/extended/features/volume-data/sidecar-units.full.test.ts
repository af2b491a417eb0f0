import assert from 'node:assert/strict';
import { splitWords } from '../../../../src/model/shell-words.js';
import { eventually } from '../../../helpers/eventually.js';
import { formCluster, shoal, shoalOutput, useTestLab } from '../../../helpers/lab.js';
import { useProjects } from '../../../helpers/project-directory.js';
import { converged, nodesReady, runningOf } from '../../../helpers/service.js';

const compose = `
services:
  app: { image: "shoal/web:1", stop_grace_period: 1s }
  vpn:
    image: shoal/web:1
    command: [sleep, "9999"]
    stop_grace_period: 1s
    network_mode: service:app
    volumes: ["keys:/keys"]
volumes: { keys: {} }
`;

describe('a service without data, whose sidecar has a volume', function () {
  this.timeout(180_000);
  const lab = useTestLab(3);
  const newProject = useProjects();
  const manager = () => lab().hosts[0]!;
  const run = (line: string) => shoalOutput(manager(), ...splitWords(line));
  const nodeOf = async (service: string) => (await runningOf(manager(), service))[0]!.NodeID;
  const hasKey = () =>
    eventually(async () => {
      const script = 'wget -qO/dev/null http://127.0.0.1/ && cat /keys/key';
      const { stdout, stderr } = await shoal(manager(), 'exec', 'shop_vpn', 'sh', '-c', script);
      return stdout === 'private\n' ? undefined : stdout + stderr || 'it has no key';
    });
  let home: string;

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(manager(), 3);
    await run(`stack deploy -c ${newProject({ 'compose.yml': compose }).file} shop`);
    await run("exec shop_vpn sh -c 'echo private >/keys/key'");
    home = await nodeOf('shop_app');
  });

  it("returns to the sidecar's node, although the others are idle", async () => {
    await run(`service create -q --name load --replicas 3 --constraint node.id==${home} shoal/web:1`);
    await run('service scale shop_app=0');
    await converged(manager(), 'shop_app', 0);
    await run('service scale shop_app=1');
    await hasKey();
    assert.equal(await nodeOf('shop_app'), home);
    await run('service rm load');
  });

  it("moves as one unit with the sidecar's volume when its node is drained", async () => {
    await run(`node drain ${home}`);
    await converged(manager(), 'shop_vpn', 1, ({ NodeID }) => NodeID !== home);
    await hasKey();
    assert.equal(await nodeOf('shop_app'), await nodeOf('shop_vpn'));
  });
});
