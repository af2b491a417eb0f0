import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { createClient } from '../../../../src/cli/base/client/client.js';
import type { CommandContext } from '../../../../src/cli/base/context.js';
import { CliError, DaemonError } from '../../../../src/cli/base/errors.js';
import { accessClusters } from '../../../../src/features/migration/takeover/cluster-access.js';
import { planTakeover } from '../../../../src/features/migration/takeover/plan.js';
import { type ClusterAccess, runSteps } from '../../../../src/features/migration/takeover/run-steps.js';
import { systemClock } from '../../../../src/model/async/clock.js';
import { readBuffered } from '../../../../src/model/async/read-buffered.js';
import { cli } from '../../../helpers/cli.js';
import { recordedSwarm } from '../../../helpers/docker-swarm.js';
import { ErrorResponse, startFakeDaemon } from '../../../helpers/fake-daemon.js';
import { SimulatedTakeover } from '../../../helpers/simulated-takeover.js';

describe('shoal swarm takeover', () => {
  /** Also checks that the Docker Swarm is only read. */
  async function run(args: string[], there = {}, here = {}) {
    const nodes = recordedSwarm()['GET /nodes'].map((node: object) => ({ ...node, ID: 'other' }));
    const empty = { 'GET /nodes': nodes, 'GET /services': [], 'GET /tasks': [], 'POST /shoal/import': { Objects: [] } };
    const daemon = await startFakeDaemon({ ...empty, 'GET /shoal/import/survey': {}, ...here });
    const engine = await startFakeDaemon({ ...recordedSwarm(), ...there });
    const result = await cli(daemon, ['swarm', 'takeover', '--from', engine.host, ...args]);
    await Promise.all([daemon.close(), engine.close()]);
    assert.ok(engine.requests.every(({ method }) => method === 'GET'));
    return result;
  }

  it('shows how services would move', async () => {
    const { code, out, err } = await run(['--dry-run', 'db']);
    assert.equal(code, 0, err);
    assert.match(out, /^1 +db +Docker +node by node \(data\)/m);
  });

  const refusal = { Kind: 'secret', Name: 'key', Action: 'refuse', Reason: 'its labels differ' };
  for (const [title, expected, args, there, here] of [
    ['a service that cannot come along', /service sip: port 5060\/sctp/, []],
    ['a locked Swarm', /is locked; unlock it first/, [], { 'GET /info': { Swarm: { LocalNodeState: 'locked' } } }],
    [
      'a Swarm without quorum',
      /unlock them .* Only if they are lost, .*--force-new-cluster/,
      [],
      { 'GET /services': new ErrorResponse(503, 'The swarm does not have a leader.') },
    ],
    [
      'a cluster of Shoal without quorum, and says which of the two it is',
      /^Shoal at \S+ responded: The swarm does not have a leader/,
      [],
      {},
      { 'GET /nodes': new ErrorResponse(503, 'The swarm does not have a leader.') },
    ],
    [
      'a secret that differs here',
      /secret key: its labels differ \(see --overwrite/,
      ['db'],
      {},
      { 'POST /shoal/import': { Objects: [refusal] } },
    ],
    ['the Docker Swarm as its own successor', /unset DOCKER_HOST/, [], {}, recordedSwarm()],
    ['a confirmation before the move', /service db: it has not moved/, ['--confirm']],
    ['--confirm with --rollback', /use it without --rollback/, ['--confirm', '--rollback']],
  ] as [string, RegExp, string[], object?, object?][]) {
    it(`refuses ${title}`, async () => {
      const { code, err } = await run(args, there, here);
      assert.notEqual(code, 0);
      assert.match(err, expected);
    });
  }
});

describe('a takeover that waits', () => {
  it('reads only services, nodes and tasks of the Docker Swarm, until a service changes or a reading fails', async () => {
    const daemon = await startFakeDaemon({ 'GET /nodes': [], 'GET /services': [], 'GET /tasks': [] });
    const engine = await startFakeDaemon(recordedSwarm());
    const [client, source] = [createClient(daemon.host), createClient(engine.host)];
    const access = accessClusters({ client, clock: systemClock } as CommandContext, source, false);
    const read = async () => {
      const { docker } = await access.read();
      return { docker, paths: engine.requests.splice(0).map(({ path }) => path) };
    };
    try {
      const first = await read();
      engine.routes['GET /tasks'] = [];
      assert.deepEqual(await read(), {
        docker: { ...first.docker, tasks: [] },
        paths: ['/services', '/nodes', '/tasks'],
      });

      const [changed, ...others] = first.docker.services;
      engine.routes['GET /services'] = [{ ...changed, Version: { Index: changed!.Version!.Index! + 1 } }, ...others];
      assert.deepEqual((await read()).paths, ['/services', ...first.paths]);

      engine.routes['GET /services'] = new ErrorResponse(503, 'Swarm is encrypted');
      engine.routes['GET /info'] = { Swarm: { LocalNodeState: 'locked' } };
      await assert.rejects(read(), /Swarm is encrypted/);
      await assert.rejects(read(), /is locked; unlock it first/);
    } finally {
      for (const one of [client, source]) one.close();
      await Promise.all([daemon.close(), engine.close()]);
    }
  });
});

describe('the steps of a takeover', () => {
  /** Moves one service in simulated time, and returns the progress lines. `fail` may throw in place of a request. */
  async function move(fail: (request: keyof ClusterAccess, now: number) => void): Promise<string> {
    const world = new SimulatedTakeover([
      { Name: 'api', Mode: { Replicated: { Replicas: 1 } }, TaskTemplate: { ContainerSpec: {} } },
    ]);
    let now = 0;
    const out = new PassThrough();
    const sleep = async (delay_ms: number) => {
      now += delay_ms;
      for (const cluster of [world.docker, world.shoal]) cluster.tick();
    };
    const access: ClusterAccess = {
      async read() {
        fail('read', now);
        return world.read();
      },
      async apply(step) {
        fail('apply', now);
        world.apply(step);
      },
    };
    await runSteps(
      { out, sleep, clock: { ...systemClock, monotonic: () => now } },
      access,
      (clusters) => planTakeover(clusters, { names: [], stopFirst: [], socketMount: '' }),
      { delay_ms: 20_000, timeout_ms: 60_000, began: 0, signal: new AbortController().signal },
    );
    return String(readBuffered(out));
  }
  const withoutLeader = (until_ms: number) => (_request: string, now: number) => {
    if (now >= 1000 && now < until_ms) throw new CliError('no leader');
  };
  const refusing = (status: number, message: string) => (request: string, now: number) => {
    if (request === 'apply' && now === 500) throw new DaemonError(status, message);
  };

  it('stop old tasks once the new ones have run for the delay', async () => {
    assert.match(await move(() => {}), / 1s {2}api: starting in Shoal\n +22s {2}api: stopping in Docker Swarm\n$/);
  });

  it('go on when a cluster has a leader again, and end at the timeout when it has not', async () => {
    assert.match(await move(withoutLeader(30_000)), /Shoal\n.*no leader\n.*stopping in Docker Swarm\n$/);
    await assert.rejects(move(withoutLeader(90_000)), /no progress for 1m0s:\n {2}no leader/);
  });

  it('are planned anew when a service has changed meanwhile, but not when they are forbidden', async () => {
    assert.match(await move(refusing(400, 'update out of sequence')), /stopping in Docker Swarm/);
    await assert.rejects(move(refusing(403, 'needs the role admin')), /needs the role admin/);
  });
});
