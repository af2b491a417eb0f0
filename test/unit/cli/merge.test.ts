import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { mergeByKey, mergeEnv, mergeHosts, mergeMap, mergeSorted } from '../../../src/cli/service/flags/merge.js';
import { mergeMounts } from '../../../src/cli/service/flags/mounts.js';
import { formatPorts, imageWithoutDigest } from '../../../src/cli/service/ls.js';
import { progressLines } from '../../../src/cli/service/output/convergence.js';
import { mergeCapabilities, parseCapability } from '../../../src/model/service/capabilities.js';
import { normaliseImageName } from '../../../src/model/service/image-name.js';
import { mergePorts, parsePublish, portKey } from '../../../src/model/service/port-syntax.js';
import { measureRollout } from '../../../src/model/status/rollout.js';

const name = fc.constantFrom('A', 'B', 'C', 'D');
const names = fc.array(name);
const variables = fc.array(fc.tuple(name, fc.string()).map(([key, value]) => `${key}=${value}`));

describe('merging lists', () => {
  it('adds all new items and removes the others', async () => {
    await fc.assert(
      fc.property(variables, names, variables, (current, removed, added) => {
        const merged = mergeEnv(mergeEnv([], [], current), removed, added);
        const keys = merged.map((each) => each.split('=', 1)[0]!);
        assert.equal(new Set(keys).size, keys.length, 'a name twice');
        for (const key of removed) {
          if (!added.some((each) => each.startsWith(`${key}=`))) assert.ok(!keys.includes(key));
        }
        for (const key of new Set(added.map((each) => each.split('=', 1)[0]!))) {
          assert.equal(
            merged[keys.indexOf(key)],
            added.findLast((each) => each.startsWith(`${key}=`)),
          );
        }
      }),
    );
  });

  it('has no further effect when repeated', async () => {
    await fc.assert(
      fc.property(names, names, names, (current, removed, added) => {
        const once = mergeSorted(current, removed, added);
        assert.deepEqual(mergeSorted(once, removed, added), once);
        const map = mergeMap(
          {},
          removed,
          added.map((each) => [each, each]),
        );
        assert.deepEqual(
          mergeMap(
            map,
            removed,
            added.map((each) => [each, each]),
          ),
          map,
        );
        const items = mergeByKey(current, (each) => each, removed, added);
        assert.deepEqual(mergeByKey(items, (each) => each, removed, added).sort(), [...items].sort());
      }),
    );
  });

  it('supports keys such as __proto__', () => {
    const map = mergeMap(
      {},
      [],
      [
        ['__proto__', 'x'],
        ['constructor', 'y'],
      ],
    );
    assert.deepEqual(Object.entries(map), [
      ['__proto__', 'x'],
      ['constructor', 'y'],
    ]);
    assert.deepEqual(Object.entries(mergeMap(map, ['__proto__'], [])), [['constructor', 'y']]);
  });

  it('removes only the given name from a hosts entry with several', () => {
    assert.deepEqual(mergeHosts(['1.1.1.1 a b', '2.2.2.2 a'], ['a:1.1.1.1'], []), ['1.1.1.1 b', '2.2.2.2 a']);
    assert.deepEqual(mergeHosts(['1.1.1.1 a b', '2.2.2.2 a'], ['a'], ['3.3.3.3 a']), ['1.1.1.1 b', '3.3.3.3 a']);
    assert.deepEqual(mergeHosts(['::1 a'], ['a:::1'], []), []);
  });

  it('keeps one mount per target', () => {
    const merged = mergeMounts([{ Target: '/a', Source: 'x' }], [], [{ Target: '/a', Source: 'y' }]);
    assert.deepEqual(merged, [{ Target: '/a', Source: 'y' }]);
    assert.throws(() => mergeMounts([], [], [{ Target: '/a' }, { Target: '/a' }]), /duplicate mount target: \/a/);
  });

  it('rejects two ports with the same published port', () => {
    const [web] = parsePublish('8080:80');
    assert.throws(() => mergePorts([web!, ...parsePublish('8080:81')]), /conflicting port mapping/);
    assert.deepEqual(mergePorts([web!, ...parsePublish('8080:81/udp')]).map(portKey), [
      '8080:80/tcp/ingress',
      '8080:81/udp/ingress',
    ]);
  });
});

describe('capabilities', () => {
  const capability = fc.constantFrom('chown', 'CAP_KILL', 'net_admin').map(parseCapability);
  const some = fc.array(capability);

  it('are never both added and dropped', async () => {
    await fc.assert(
      fc.property(some, some, some, some, (add, drop, adding, dropping) => {
        const before = mergeCapabilities({ add: [], drop: [] }, add, drop);
        const { add: adds, drop: drops } = mergeCapabilities(before, adding, dropping);
        assert.deepEqual(
          adds.filter((each) => drops.includes(each)),
          [],
        );
        for (const each of adding) assert.ok(!drops.includes(each));
      }),
    );
  });

  it('return to the default before they change from added to dropped', () => {
    const dropped = { add: [], drop: ['CAP_CHOWN'] };
    const once = mergeCapabilities(dropped, ['CAP_CHOWN'], []);
    assert.deepEqual(once, { add: [], drop: [] });
    assert.deepEqual(mergeCapabilities(once, ['CAP_CHOWN'], []), { add: ['CAP_CHOWN'], drop: [] });
  });
});

describe('a published port', () => {
  it('can be a range that maps to one target port', () => {
    const ports = parsePublish('8000-8002:80/udp').map((port) => [port.PublishedPort, port.TargetPort, port.Protocol]);
    assert.deepEqual(
      ports,
      [8000, 8001, 8002].map((published) => [published, 80, 'udp']),
    );
    assert.throws(() => parsePublish('8000-8002:80-81'), /invalid ranges/);
  });

  it('has the same meaning in short and long syntax', async () => {
    const port = fc.integer({ min: 1, max: 65535 });
    await fc.assert(
      fc.property(port, port, fc.constantFrom('tcp', 'udp', 'sctp'), (published, target, protocol) => {
        assert.deepEqual(
          parsePublish(`${published}:${target}/${protocol}`),
          parsePublish(`published=${published},target=${target},protocol=${protocol},mode=ingress`),
        );
      }),
    );
  });

  it('is rejected when it is invalid', async () => {
    for (const text of [
      '',
      ':',
      'x',
      '80:',
      '-1',
      '65536',
      '80-79',
      '1-3:1-2',
      '80/tcp/udp',
      '80/',
      '1.2.3:80:80',
      '::1:80:80',
    ]) {
      assert.throws(() => parsePublish(text), Error, text);
    }
    for (const text of ['target=', 'target=-1', 'target=80,mode=', 'published=80', 'target=80,x=y', 'target=80,']) {
      assert.throws(() => parsePublish(text), Error, text);
    }
    await fc.assert(
      fc.property(fc.string({ unit: 'grapheme' }), (text) => {
        try {
          for (const { TargetPort = 0 } of parsePublish(text)) assert.ok(TargetPort >= 0 && TargetPort <= 65535);
        } catch (thrown) {
          assert.ok(thrown instanceof Error && thrown.name === 'Error', String(thrown));
        }
      }),
    );
  });

  it('is listed as a range with consecutive ports', () => {
    const ports = parsePublish('8000-8002:80-82').concat(parsePublish('53:53/udp'), parsePublish('9000:80'));
    assert.equal(formatPorts(ports), '*:8000-8002->80-82/tcp, *:9000->80/tcp, *:53->53/udp');
    assert.equal(formatPorts([]), '');
  });
});

describe('an image', () => {
  it('has a tag, and a digest that is not displayed', () => {
    assert.equal(normaliseImageName('nginx'), 'nginx:latest');
    assert.equal(normaliseImageName('localhost:5000/nginx'), 'localhost:5000/nginx:latest');
    assert.equal(normaliseImageName('a/b:c'), 'a/b:c');
    assert.equal(normaliseImageName('a@sha256:1'), 'a@sha256:1');
    for (const [long, short] of Object.entries({
      'docker.io/library/nginx:1.25': 'nginx:1.25',
      'index.docker.io/nginx': 'nginx:latest',
      'docker.io/foo/bar': 'foo/bar:latest',
      'library/nginx@sha256:1': 'nginx@sha256:1',
      'registry.example/library/x': 'registry.example/library/x:latest',
      'docker.io/my.site/x': 'docker.io/my.site/x:latest',
    })) {
      assert.equal(normaliseImageName(long), short);
    }
    assert.equal(imageWithoutDigest('localhost:5000/nginx:1@sha256:1'), 'localhost:5000/nginx:1');
    assert.equal(imageWithoutDigest('nginx'), 'nginx');
  });
});

describe('convergence', () => {
  const service = (replicas: number) => ({ Spec: { Mode: { Replicated: { Replicas: replicas } } } });
  const task = (Slot: number, State: string, more: object = {}) => ({
    ID: `${Slot}${State}`,
    Slot,
    NodeID: 'n1',
    DesiredState: 'running',
    Status: { State },
    ...more,
  });
  const nodes = new Set(['n1']);
  const measureProgress = (of: object, tasks: readonly object[], up: ReadonlySet<string>, rollback = false) => {
    const rollout = measureRollout(of, tasks, (id) => up.has(id));
    return { converged: rollout.IsReached, lines: progressLines(rollout, new Map(), rollback) };
  };

  it('is reached when every slot has a running task on an available node', () => {
    const all = [task(1, 'running'), task(2, 'running')];
    assert.ok(measureProgress(service(2), all, nodes).converged);
    assert.ok(!measureProgress(service(3), all, nodes).converged);
    assert.ok(!measureProgress(service(2), all, new Set()).converged);
    assert.ok(measureProgress(service(0), [], nodes).converged);
    const leaving = [task(1, 'running', { DesiredState: 'shutdown' })];
    assert.ok(!measureProgress(service(1), leaving, nodes).converged);
  });

  it('of a job counts its tasks from slot 0, like Docker’s client', () => {
    const job = {
      Spec: { Mode: { ReplicatedJob: { TotalCompletions: 3, MaxConcurrent: 2 } } },
      JobStatus: { JobIteration: { Index: 1 } },
    };
    const run = (Slot: number, State: string, Index = 1, Err = '') =>
      task(Slot, State, { JobIteration: { Index }, Status: { State, Err } });
    const told = (...runs: ReturnType<typeof run>[]) => {
      const { lines, converged } = measureProgress(job, runs, nodes);
      return [converged, ...lines.map(({ id, text }) => `${id}: ${text.trim()}`)];
    };
    assert.deepEqual(told(run(0, 'failed', 1, 'no'), run(0, 'running'), run(1, 'complete')), [
      false,
      'job progress: 1 out of 3 complete',
      'active tasks: 1 out of 2 tasks',
      '1/3: running',
      '2/3: complete',
    ]);
    const [converged, , active] = told(run(0, 'complete'), run(1, 'complete'), run(2, 'complete'));
    assert.deepEqual([converged, active], [true, 'active tasks: 0 out of 0 tasks']);
  });

  it('of a global job counts one task per node', () => {
    const job = { Spec: { Mode: { GlobalJob: {} } }, JobStatus: { JobIteration: {} } };
    const run = (NodeID: string, State: string) => task(0, State, { NodeID, JobIteration: {} });
    assert.ok(!measureProgress(job, [], nodes).converged);
    assert.ok(!measureProgress(job, [run('n1', 'complete'), run('n2', 'starting')], nodes).converged);
    assert.ok(measureProgress(job, [run('n1', 'complete'), run('n2', 'complete')], nodes).converged);
  });

  it('counts the new task of a slot, not the replaced one', () => {
    const both = [task(1, 'running', { DesiredState: 'shutdown' }), task(1, 'preparing')];
    const { lines, converged } = measureProgress(service(1), both, nodes);
    assert.ok(!converged);
    assert.deepEqual(
      lines.map(({ id, text }) => `${id}: ${text.trim()}`),
      ['overall progress: 0 out of 1 tasks', '1/1: preparing'],
    );
  });

  it('shows errors, and a limited number of lines', () => {
    const failed = [task(1, 'rejected', { Status: { State: 'rejected', Err: 'No such image: x' } })];
    assert.equal(measureProgress(service(1), failed, nodes).lines[1]?.text, 'No such image: x');
    const many = Array.from({ length: 30 }, (_none, at) => task(at + 1, 'running'));
    assert.equal(measureProgress(service(30), many, nodes).lines.length, 1);
    const back = measureProgress(service(1), [task(1, 'running')], nodes, true).lines;
    assert.equal(back[0]?.text, 'rolling back update: 1 out of 1 tasks');
  });

  it('of a global service depends on the nodes that have tasks', () => {
    const global = { Spec: { Mode: { Global: {} } } };
    const on = (NodeID: string, State: string) => ({ ...task(0, State), NodeID });
    assert.equal(measureProgress(global, [], nodes).lines[0]?.text, 'waiting for new tasks');
    const tasks = [on('n1', 'running'), on('gone', 'running')];
    assert.ok(measureProgress(global, tasks, nodes).converged);
  });
});
