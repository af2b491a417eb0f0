import assert from 'node:assert/strict';
import type { StatusReport } from '../../src/model/status/report.js';
import { eventually } from '../helpers/eventually.js';
import { api, dockerOutput, formCluster, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';

describe('the limitations of a real node', function () {
  this.timeout(240_000);
  const lab = useTestLab(1);
  const host = () => lab().hosts[0]!;
  const run = (line: string) => shoalOutput(host(), ...line.split(' '));
  const onHost = async (script: string) => assert.equal((await host().exec(['sh', '-c', script])).code, 0, script);
  const problems = async () => (await api<StatusReport>(host(), 'GET', '/shoal/status')).body.Problems;
  const untilLimitedBy = (codes: string) =>
    eventually(async () => {
      const found = await problems();
      return found.map(({ Code, Facts }) => Facts.limitation ?? Code).join() === codes
        ? undefined
        : JSON.stringify(found);
    });
  async function deploy(name: string, subnet: string): Promise<void> {
    await run(`network create -d overlay --subnet ${subnet} ${name}`);
    await run(`service create -q --no-resolve-image --name ${name} --network ${name} -p 80 shoal/web:1`);
  }
  before(() => formCluster(lab(), 1));

  it('name a program that has the DNS port, until it is stopped', async () => {
    const listen = `import socket, time; s = socket.create_server(("", 297)); open("/run/listens", "w"); time.sleep(240)`;
    await onHost(
      `python3 -c '${listen}' >/dev/null 2>&1 & echo $! >/run/other.pid; until [ -e /run/listens ]; do sleep 0.1; done`,
    );
    await deploy('first', '10.77.1.0/24');
    await untilLimitedBy('dns-unavailable');
    assert.match((await shoal(host(), 'status')).stdout, /EADDRINUSE/);
    await onHost('kill $(cat /run/other.pid)');
    await untilLimitedBy('');
  });

  it('name a route that overlaps a network, for both clients, until the printed command accepts it', async () => {
    await deploy('second', '10.77.2.0/24');
    await onHost('ip route add 10.77.2.128/25 dev eth0');
    await untilLimitedBy('subnet-overlap');
    assert.equal((await shoal(host(), 'status')).code, 1);
    const { Remedy, Facts } = (await problems())[0]!;
    assert.equal(Facts.services, 'second');
    await run(/"shoal (node update .*)"/.exec(Remedy)![1]!);
    await run('status');
    assert.match(await run('node inspect --pretty self'), /subnet-overlap.*\n.*10\.77\.2\.128\/25/);
    assert.match(await dockerOutput(host(), 'node', 'inspect', 'self'), /subnet-overlap/);
  });
});
