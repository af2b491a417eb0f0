import assert from 'node:assert/strict';
import type { LiveUpdate, LoadUpdate } from '../../../../src/api/dashboard/live-data.js';
import { ApiFixture } from '../../../helpers/api-fixture.js';
import { addSampleCluster, sampleUsage } from '../../../helpers/dashboard/sample-cluster.js';
import { eventually } from '../../../helpers/eventually.js';
import { localNodeID } from '../../../helpers/memory-backend.js';

/** A page that is open until `close`. */
class OpenPage<T> {
  readonly updates: T[] = [];
  isOver = false;
  private readonly closed = new AbortController();

  constructor(fixture: ApiFixture, path: string, token = '') {
    void this.read(fixture, path, token === '' ? {} : { Authorization: `Bearer ${token}` });
  }

  private async read(fixture: ApiFixture, path: string, headers: Record<string, string>): Promise<void> {
    let rest = '';
    try {
      for await (const text of fixture.stream(path, this.closed.signal, headers)) {
        const lines = (rest + text).split('\n');
        rest = lines.pop()!;
        for (const line of lines) if (line !== '') this.updates.push(JSON.parse(line));
      }
    } catch (error) {
      if (!this.closed.signal.aborted) throw error;
    } finally {
      this.isOver = true;
    }
  }

  close(): void {
    this.closed.abort();
  }
}

describe('the live stream of the dashboard', () => {
  let fixture: ApiFixture;

  beforeEach(async () => {
    fixture = new ApiFixture();
    await fixture.addEngine();
    fixture.backend.initCluster();
    addSampleCluster(fixture.backend);
    await fixture.start();
  });
  afterEach(() => fixture.stop());

  const isComplete = ({ updates }: OpenPage<LiveUpdate>) => updates.some((update) => update.isComplete);

  it('sends everything first, and never the value of a secret', async () => {
    const page = new OpenPage<LiveUpdate>(fixture, '/shoal/live');
    await eventually(() => isComplete(page), 'the page has everything');
    page.close();
    const count = (table: 'nodes' | 'services' | 'tasks' | 'secrets') =>
      page.updates.reduce((sum, update) => sum + Object.keys(update[table] ?? {}).length, 0);
    const { view } = fixture.backend;
    assert.deepEqual(
      [count('nodes'), count('services'), count('tasks'), count('secrets')],
      [view.count('Node'), view.count('Service'), view.count('Task'), view.count('Secret')],
    );
    assert.equal(page.updates[0]?.isStart, true);
    const text = JSON.stringify(page.updates);
    for (const value of ['hidden', Buffer.from('hidden').toString('base64')]) assert.ok(!text.includes(value));
  });

  it('sends only what changes to all open pages', async () => {
    const pages = [1, 2].map(() => new OpenPage<LiveUpdate>(fixture, '/shoal/live'));
    await eventually(() => pages.every(isComplete), 'both pages have everything');
    const before = pages.map(({ updates }) => updates.length);
    const service = fixture.backend.view.byName('Service', 'whoami')!;
    fixture.backend.commit({ Operations: [{ Action: 'remove', Kind: 'Service', ID: service.ID }] });
    await eventually(
      () => pages.every(({ updates }, at) => updates.length > before[at]!),
      'both pages know that the service was removed',
    );
    for (const [at, page] of pages.entries()) {
      const { events = [], ...rows } = page.updates[before[at]!]!;
      assert.deepEqual(rows, { services: { [service.ID]: null } });
      assert.deepEqual(
        events.map(({ Action }) => Action),
        ['remove'],
      );
      page.close();
    }
  });

  it('sends who is limited to a stack nothing of the others', async () => {
    const created = await fixture.call('POST', '/shoal/tokens/create', {
      Name: 'monitoring',
      Role: 'view',
      Stack: 'monitoring',
    });
    assert.equal(created.status, 201, created.text);
    const all = new OpenPage<LiveUpdate>(fixture, '/shoal/live');
    const page = new OpenPage<LiveUpdate>(fixture, '/shoal/live', created.body.Token);
    await eventually(() => [all, page].every(isComplete), 'both pages have everything');
    const { ID } = fixture.backend.view.byName('Service', 'shop_web')!;
    const remove = (id: string) =>
      fixture.backend.commit({ Operations: [{ Action: 'remove', Kind: 'Service', ID: id }] });
    remove(ID);
    remove(fixture.backend.view.byName('Service', 'monitoring_agent')!.ID);
    await eventually(() => JSON.stringify(page.updates).includes('"remove"'), 'the page knows of the removal');
    for (const one of [all, page]) one.close();
    const names = page.updates
      .flatMap(({ services = {} }) => Object.values(services))
      .flatMap((row) => row?.name ?? []);
    assert.deepEqual(names.sort(), ['monitoring_agent', 'monitoring_prometheus']);
    assert.ok(JSON.stringify(all.updates).includes('shop_'));
    assert.ok(!JSON.stringify(page.updates).includes('shop_'));
  });

  it('ends when the node is no manager any more', async () => {
    const page = new OpenPage<LiveUpdate>(fixture, '/shoal/live');
    await eventually(() => isComplete(page), 'the page has everything');
    fixture.backend.isManager = false;
    await eventually(() => page.isOver, 'the stream ends');
    assert.equal((await fixture.call('GET', '/shoal/live')).status, 503);
  });

  it('asks each node over one connection for all pages, and shows who is limited to a stack no task of others', async () => {
    const usage = sampleUsage(fixture.backend);
    const connected: string[] = [];
    fixture.backend.usage = (node) => {
      connected.push(node);
      return usage(node);
    };
    const token = { Name: 'monitoring', Role: 'view', Stack: 'monitoring' };
    const { Token } = (await fixture.call('POST', '/shoal/tokens/create', token)).body;
    const path = `/shoal/live/load?node=${localNodeID}`;
    const pages = [new OpenPage<LoadUpdate>(fixture, path), new OpenPage<LoadUpdate>(fixture, path, Token)];
    const { view } = fixture.backend;
    const stacksOf = ({ updates }: OpenPage<LoadUpdate>) => {
      const tasks = updates.flatMap((update) => Object.keys(update.tasks).map((id) => view.get('Task', id)!));
      return new Set(tasks.map(({ ServiceID }) => view.get('Service', ServiceID)!.Spec!.Name.split('_')[0]));
    };
    await eventually(() => stacksOf(pages[0]!).has('shop') && stacksOf(pages[1]!).size > 0, 'both have loads');
    for (const page of pages) page.close();
    assert.deepEqual([...stacksOf(pages[1]!)], ['monitoring']);
    assert.deepEqual(connected, [...new Set(connected)]);
  });

  it('tells how busy nodes are, and the tasks of the one that is shown', async () => {
    fixture.backend.usage = sampleUsage(fixture.backend);
    const page = new OpenPage<LoadUpdate>(fixture, `/shoal/live/load?node=${localNodeID}`);
    await eventually(() => page.updates.length > 0, 'a load arrives');
    page.close();
    const { nodes, tasks } = page.updates[0]!;
    const ready = [...fixture.backend.view.list('Node')].filter(({ Status }) => Status?.State === 'ready');
    assert.deepEqual(Object.keys(nodes).sort(), ready.map(({ ID }) => ID).sort());
    assert.equal(nodes[localNodeID]?.cpus, 1.4);
    const running = [...fixture.backend.view.tasksOfNode(localNodeID)].map(({ ID }) => ID);
    assert.deepEqual(Object.keys(tasks).sort(), running.sort());
  });
});
