import assert from 'node:assert/strict';
import { describeNode } from '../../../../src/cli/node/pretty.js';
import { StatusReports } from '../../../../src/manager/dispatcher/reports/status-reports.js';
import type { Session } from '../../../../src/manager/dispatcher/sessions/session.js';
import { limitationProblems } from '../../../../src/manager/status/limited-nodes.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { toJSON } from '../../../../src/model/encoding/message-json.js';
import { labelWarnings } from '../../../../src/model/labels/label-warnings.js';
import { LocalProposer } from '../../../helpers/local-proposer.js';
import { ScheduledHarness } from '../../../helpers/manager/scheduled-harness.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { silentLog } from '../../../helpers/worker/worker-node.js';

describe('a limitation of a node', () => {
  let world: ScheduledHarness;
  beforeEach(() => {
    world = new ScheduledHarness(1);
    world.addNodes(2);
  });
  function limit(ID: string, Code = 'limits-not-enforced'): void {
    const { Description, Status } = world.node(ID);
    const Limitations = [{ Code, Reason: 'no controller', Subjects: ['memory'] }];
    world.commit([{ Action: 'observe', Node: { ID, Status, Description: { ...Description, Limitations } } }]);
  }
  function run(name: string, node: string, Limits: object = { MemoryBytes: 1e8 }): void {
    const Placement = { Constraints: [`node.id==${node}`] };
    world.create(name, 1, { TaskTemplate: { ContainerSpec: { Image: 'web' }, Resources: { Limits }, Placement } });
    world.settle();
  }
  const problems = () =>
    limitationProblems(world.store, [...world.store.list('Node')], [...world.store.list('Service')]);
  const details = () => problems().map(({ Details }) => Details);

  it('is a problem only while a service on that node relies on it, and one problem for all nodes', () => {
    limit('node1');
    run('elsewhere', 'node2');
    run('cpu', 'node1', { NanoCPUs: 1e9 });
    assert.deepEqual(details(), []);
    run('db', 'node1');
    assert.deepEqual(details(), ['Cause: no controller. Affects db.']);
    limit('node2');
    assert.match(details().join('\n'), /^Cause: no controller. Affects db.*elsewhere. Also on 1 other node: node2.$/);
    world.setNodeState('node2', 'down');
    world.scale('db', 0);
    world.settle();
    assert.deepEqual(details(), []);
  });

  it('is accepted by the label that status names, and stays in node inspect', () => {
    limit('node1');
    run('db', 'node1');
    const [, name = '', value = '', node = ''] = /--label-add (\S+)=(\S+) (\S+)"/.exec(problems()[0]!.Remedy)!;
    assert.deepEqual(labelWarnings('node', { [name]: value }), []);
    assert.equal(labelWarnings('node', { [`${name}x`]: value }).length, 1);
    world.setNode(node, { Labels: { [name]: value } });
    assert.deepEqual(problems(), []);
    assert.match(
      describeNode(toJSON('Node', world.node(node))),
      /Limitations:\n - limits-not-enforced: .*\n +Cause: no controller\n +Fix: /,
    );
  });

  it('is shown although only a newer version knows its code', () => {
    limit('node1', 'constructor');
    run('db', 'node1');
    assert.equal(problems()[0]?.Message, 'node1 has the limitation constructor');
  });

  it('is stored, unless its code is malformed', async () => {
    const [proposer, clock] = [new LocalProposer(), new ManualClock()];
    const { store } = proposer;
    const Node = { ID: 'node', Status: { State: 'ready' as const, SessionEpoch: 1 } };
    proposer.commit({
      Operations: [
        { Action: 'create', Cluster: { ID: 'cluster' } },
        { Action: 'create', Node },
      ],
    });
    const reports = new StatusReports({ store, proposer, clock, log: silentLog });
    const stored = async () => {
      for (let turn = 0; turn < 10; turn++) await clock.advance(100);
      return store.get('Node', 'node')?.Description?.Limitations.map(({ Code }) => Code);
    };
    const Description = { Limitations: [{ Code: 'no-tmpfs' }, { Code: 'two words' }] };
    reports.addNodeReport({ nodeID: 'node', epoch: 1 } as Session, complete('NodeReport', { Description }));
    assert.deepEqual(await stored(), ['no-tmpfs']);
  });
});
