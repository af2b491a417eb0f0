import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { release, tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Service } from '../../src/model/types.js';
import { eventually } from '../helpers/eventually.js';
import { api, formCluster, getFromClient, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import { converged, nodesReady } from '../helpers/service.js';

/** As before Linux 5.16. It is first in PATH. */
const nftWithoutPayload = `#!/bin/sh
PATH=\${PATH#*:}
case " $* " in *" -f - "*) ;; *) exec nft "$@" ;; esac
rules=$(cat)
case $rules in *@ih*) echo 'Error: Could not process rule: Operation not supported' >&2; exit 1 ;; esac
printf '%s\\n' "$rules" | nft "$@"
`;

describe('canaries in a cluster with an old kernel and a worker with a new one', function () {
  this.timeout(240_000);
  const lab = useTestLab(2);
  const manager = () => lab().hosts[0]!;
  const run = (command: string) => shoalOutput(manager(), ...command.split(' '));
  const inspect = async () => (await api<Service>(manager(), 'GET', '/services/web')).body;
  let directory: string;

  /** Updates the service, and sends requests through a node until the canaries are promoted or cannot be judged. */
  const outcomeThrough = async (node: number) => {
    await run(`service update -d --env-add VERSION=${node} web`);
    let outcome: string | undefined;
    await eventually(async () => {
      await getFromClient(lab(), lab().host(String(node)).address, 8080);
      const { CanaryStatus: status, SpecVersion } = await inspect();
      outcome = status?.Reasons?.[0]?.Code ?? status?.State;
      return status?.SpecVersion === SpecVersion && (outcome === 'promoted' || outcome === 'requests-uncounted');
    }, 'the canaries have an outcome');
    return outcome;
  };

  before(async () => {
    directory = mkdtempSync(join(tmpdir(), 'shoal-nft-'));
    writeFileSync(join(directory, 'nft'), nftWithoutPayload, { mode: 0o755 });
    await manager().signalDaemon('SIGTERM');
    const { PATH } = process.env;
    process.env.PATH = `${directory}:${PATH}`;
    await manager()
      .startDaemon()
      .finally(() => Object.assign(process.env, { PATH }));
    await formCluster(lab(), 1);
    await nodesReady(manager(), 2);
    const canaries = '--canary-replicas 1 --canary-share 50% --canary-duration 5s --canary-min-requests 3';
    await run(
      `service create -d --name web -p 8080:80 --update-order start-first --update-monitor 1s ${canaries} shoal/web:1`,
    );
    await converged(manager(), 'web', 1);
  });
  after(() => rmSync(directory, { recursive: true, force: true }));

  it('wait for the command that status suggests, if their traffic passes the old kernel', async () => {
    assert.equal(await outcomeThrough(1), 'requests-uncounted');
    const { stdout } = await shoal(manager(), 'status');
    for (const text of [
      /cannot be evaluated/,
      /Upgrade node1/,
      /cannot count HTTP requests in the kernel/,
      /not supported/,
    ])
      assert.match(stdout, text);
    await run(/shoal (service promote .*)/.exec(stdout)![1]!);
    assert.equal((await inspect()).CanaryStatus?.State, 'promoted');
  });

  it('are judged by the counts of the worker, if its kernel has let it count', async () => {
    const isNewKernel = release().localeCompare('6.18', 'en', { numeric: true }) >= 0;
    assert.equal(await outcomeThrough(2), isNewKernel ? 'promoted' : 'requests-uncounted');
  });
});
