import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { shoalCommand } from '../../src/lab/hosts/daemon-command.js';
import type { Host } from '../../src/lab/hosts/host.js';
import { eventually } from '../helpers/eventually.js';
import { dockerOutput, getFromClient, useTestLab } from '../helpers/lab.js';
import {
  deployStacks,
  engineOutput,
  formBothClusters,
  readVolumes,
  smallStacks,
  startEdgeRequests,
  takeOver,
  takeoverArguments,
} from '../helpers/swarm-in-use.js';

/** `npm run bench takeover` does the same with five nodes and 20 services. */
describe('taking over a Docker Swarm', function () {
  this.timeout(600_000);
  const lab = useTestLab(2);
  const manager = () => lab().hosts[0] as Host;
  const pace = '--delay=2s';
  const names = Object.keys(smallStacks.shop).map((name) => `shop_${name}`);
  const specs = () => engineOutput(manager(), 'service', 'inspect', '--format={{json .Spec}}', ...names);
  let specsBefore: string;

  const answersEverywhere = async (expected: RegExp) => {
    for (const { address } of lab().hosts) {
      await eventually(async () => {
        const answer = (await getFromClient(lab(), address, 8081)) ?? 'no answer';
        return expected.test(answer) ? undefined : answer;
      });
    }
  };

  before(async () => {
    await formBothClusters(lab(), 1);
    await deployStacks(lab(), smallStacks);
    await answersEverywhere(/sesame blue$/);
    specsBefore = await specs();
  });

  /** Signals the command once it has printed `text`. Returns its exit code. */
  async function interruptAt(text: string, signal: NodeJS.Signals): Promise<number | null> {
    const [program = '', ...args] = shoalCommand(
      '-H',
      `unix://${manager().apiSocket}`,
      ...takeoverArguments(manager(), pace),
    );
    const command = spawn(program, args);
    let output = '';
    for (const stream of [command.stdout, command.stderr]) {
      stream.on('data', (chunk) => {
        output += chunk;
        if (!command.killed && output.includes(text)) command.kill(signal);
      });
    }
    const [code] = await once(command, 'close');
    assert.ok(command.killed, output);
    return code;
  }

  async function withoutLostRequests(work: () => Promise<unknown>): Promise<void> {
    const requests = await startEdgeRequests(lab(), ['8081/']);
    await work().finally(() => requests.stop());
    const report = await requests.stop();
    assert.deepEqual(report.errors, {});
    assert.deepEqual(Object.keys(report.replicas), ['blue']);
  }

  it('moves a stack while it answers, also when the command is interrupted and killed', async () => {
    await withoutLostRequests(async () => {
      assert.equal(await interruptAt('shop_db: stopping', 'SIGINT'), 130);
      await interruptAt('shop_web: stopping', 'SIGKILL');
      assert.match(await takeOver(manager(), pace), /^4 of 4 services have moved/m);
    });
    await answersEverywhere(/^v2 sesame blue$/);
    assert.equal(
      await engineOutput(manager(), 'service', 'ps', '--quiet', '--filter=desired-state=running', ...names),
      '',
    );
  });

  it('goes back to the services as they were', async () => {
    await withoutLostRequests(() => takeOver(manager(), pace, '--rollback'));
    assert.equal(await specs(), specsBefore);
    assert.equal(await dockerOutput(manager(), 'service', 'ls', '--quiet'), '');
    await answersEverywhere(/^v2 sesame blue$/);
  });

  it('needs the Docker Swarm no more once it is confirmed', async () => {
    await takeOver(manager(), '--delay=0s');
    const tasks = () =>
      dockerOutput(manager(), 'service', 'ps', '--quiet', '--filter=desired-state=running', 'shop_db', 'shop_web');
    const before = await tasks();
    await takeOver(manager(), '--confirm');
    assert.equal(await engineOutput(manager(), 'service', 'ls', '--quiet'), '');
    for (const host of [...lab().hosts].reverse()) await engineOutput(host, 'swarm', 'leave', '--force');
    await answersEverywhere(/^v2 sesame blue$/);
    assert.equal(await tasks(), before);
    assert.doesNotMatch(await dockerOutput(manager(), 'service', 'inspect', 'shop_db', 'shop_web'), /takeover/);
  });

  it('has run the database alone on its one volume, and the job once', async () => {
    assert.deepEqual(await readVolumes(lab()), ['shop_data: alone alone alone alone', 'shop_runs: ran']);
  });
});
