import assert from 'node:assert/strict';
import type { NodeHistory, ServiceHistory } from '../../src/features/usage/history/responses.js';
import type { TopRow } from '../../src/features/usage/top/response.js';
import { eventually } from '../helpers/eventually.js';
import { api, formCluster, shoalOutput, startClient, useTestLab } from '../helpers/lab.js';
import { type RemoteClient, tokenListenerFlags, useRemoteClients } from '../helpers/real-programs/remote-clients.js';
import { converged } from '../helpers/service.js';
import { argumentsIn } from '../helpers/suggested-commands.js';
import { Terminal } from '../helpers/terminal.js';

describe('resource usage on real nodes', function () {
  this.timeout(180_000);
  const lab = useTestLab(2, { daemonFlags: tokenListenerFlags });
  const manager = () => lab().hosts[0]!;
  const worker = () => lab().hosts[1]!;
  let load: ReturnType<typeof startClient> | undefined;

  before(async () => {
    await formCluster(lab(), 1);
    const create = (flags: string, ...command: string[]) =>
      shoalOutput(manager(), ...`service create -d --no-resolve-image ${flags} shoal/web:1`.split(' '), ...command);
    const routed = (name: string) => `--name ${name} -l shoal.http.host=${name}.test -l shoal.http.port=80`;
    const onWorker = '--constraint node.role==worker';
    await create(`${routed('web')} -p 8080:80 ${onWorker} -l com.docker.stack.namespace=shop`);
    await create(`${routed('down')} --replicas 0`);
    await create('--name crash --restart-delay 0s --restart-max-attempts 2', 'false');
    await converged(manager(), 'web', 1);
    // Each turn sends two requests to web, and one that fails to down.
    const { address } = worker();
    const curl = `curl -ksm5 --noproxy '*' --connect-to ::${address}: https://web.test/ https://down.test/ http://${address}:8080/`;
    load = startClient(lab(), ['sh', '-c', `trap exit TERM; while sleep 0.05; do ${curl} >/dev/null; done`]);
  });
  const clients = useRemoteClients(lab);
  after(() => load?.stop());

  async function top(client: RemoteClient, ...args: string[]): Promise<Record<string, TopRow>> {
    const { code, stdout, stderr } = await client.shoal('top', '--format', 'json', ...args);
    assert.equal(code, 0, stderr);
    const rows = stdout
      .trim()
      .split('\n')
      .map((line): TopRow => JSON.parse(line));
    return Object.fromEntries(rows.map((row) => [row.Name, row]));
  }
  const showsRequests = (perTurn: number, isPartial: boolean) =>
    eventually(async () => {
      const { web, down, crash } = await top(clients.socket());
      const facts = [
        Math.abs(web!.RequestsPerSecond! / down!.ErrorsPerSecond! - perTurn) < 0.2,
        web!.Partial.includes('RequestsPerSecond') === isPartial,
        web!.ErrorsPerSecond === 0 && web!.LatencySeconds! > 0 && web!.CPUs! > 0 && web!.MemoryBytes! > 0,
        crash!.Restarts === 2,
      ];
      return facts.includes(false) ? JSON.stringify([web, down, crash]) : undefined;
    }, 40_000);

  it('counts each request once: at the proxy, and after the suggested command at the published port', async () => {
    await showsRequests(1, true);
    await shoalOutput(manager(), ...argumentsIn((await clients.socket().shoal('top')).stderr, 'service update'));
    const isOldKernel = (await shoalOutput(manager(), 'node', 'inspect', worker().name)).includes('request-counting');
    await showsRequests(isOldKernel ? 1 : 2, isOldKernel);
  });

  it('is live in a terminal over ssh, and limited to the stack of a token', async () => {
    const terminal = Terminal.open(
      ['bash', '--norc', '-c', 'shoal top --nodes; echo "exit $?"; cat'],
      clients.ssh().env,
    );
    try {
      await terminal.shows(/DISK\n.*% \/ \d+%.*iB \/ .*iB \/ /);
      terminal.press('C-c');
      await terminal.shows('exit 0');
    } finally {
      await terminal.close();
    }
    assert.deepEqual(Object.keys(await top(await clients.token('viewer', '--role', 'view', '--stack', 'shop'))), [
      'web',
    ]);
  });

  it('is recorded for services and nodes', async () => {
    await eventually(
      async () => {
        const service = (await api<ServiceHistory>(manager(), 'GET', '/shoal/services/web/usage')).body;
        const node = (await api<NodeHistory>(manager(), 'GET', `/shoal/nodes/${worker().name}/usage`)).body;
        assert.deepEqual(
          service.Deployments.map(({ Kind }) => Kind),
          ['create'],
        );
        const { ErrorsPerSecond: _, ...others } = service.Series;
        const all = [...Object.values(others), ...Object.values(node.Series)];
        return all.every((series) => series.some(Boolean)) ? undefined : JSON.stringify([service, node]);
      },
      140_000,
      1_000,
    );
  });

  it('is unknown for a node whose daemon hangs', async () => {
    await worker().signalDaemon('SIGSTOP');
    try {
      const { stdout, stderr } = await clients.socket().shoal('top');
      assert.match(stdout, /^web +\d +unknown +unknown/m);
      assert.match(stderr, new RegExp(`No data from ${worker().name}`));
    } finally {
      await worker().signalDaemon('SIGCONT');
    }
  });
});
