import { advanceChange } from '../../src/features/volume-data/changes/advance.js';
import { completeChange, failChange } from '../../src/features/volume-data/changes/endings.js';
import { workOf } from '../../src/features/volume-data/changes/progress.js';
import { updateIfUnchanged } from '../../src/manager/replicated-store/optimistic-updates.js';
import type { OperationInit, TaskStatusInit, VolumeChange, VolumeWorkStatusInit } from '../../src/model/types.js';
import { copyLabel, copyVolumeName } from '../../src/model/volume/copies.js';
import { type CliEnvironment, cli } from './cli.js';
import { mounting, stackLabels, VolumeCluster } from './reported-volumes.js';

const MiB = 2 ** 20;

/** An API whose service shop_db runs on node2 with the volume shop_data. The test takes the steps of the leader and the nodes. */
export class MovingCluster extends VolumeCluster {
  override async start(): Promise<this> {
    await super.start();
    for (const id of ['n2', 'n3']) {
      const Spec = { Role: 'worker', Availability: 'active' } as const;
      this.commit(updateIfUnchanged('Node', { ...this.backend.view.get('Node', id)!, Spec }));
    }
    for (const node of ['', 'n2', 'n3']) {
      (await this.addEngine(node)).handle = ({ url = '' }, response) => {
        const Volumes = [...this.backend.view.list('Volume')].map(({ Description }) => ({
          Name: Description?.Name,
          UsageData: { Size: 300 * MiB },
        }));
        response.writeHead(200, { 'Content-Type': 'application/json' });
        response.end(JSON.stringify(url.includes('/system/df') ? { Volumes } : []));
      };
    }
    await this.addService('shop_db', 'shop', 'shop_data');
    return this;
  }

  /** With a task on node2, and the volume if that is not there yet. */
  async addService(name: string, stack: string, Source: string, constraints: string[] = [], over = {}): Promise<void> {
    // All of them run the same program, so one that shares a volume is a second writer.
    const accepting = { 'Shoal-Data-Loss': 'accept' };
    const { status, text } = await this.deploy(mounting(name, stack, { Source }, constraints, over), accepting);
    if (status >= 400) throw new Error(text);
    this.addTask(name, 'node2');
    if (this.backend.view.volumeOn('n2', Source)) return;
    this.addVolume('node2', Source, { Labels: stack === '' ? {} : stackLabels(stack) });
  }

  shoal(line: string, environment: CliEnvironment = {}) {
    return cli({ host: `unix://${this.socket}` }, line.split(' '), environment);
  }

  /** Takes one of the steps whenever the command waits. */
  shoalWithSteps(line: string, steps: ((interrupt: () => void) => void)[]) {
    let press = () => {};
    const onSleep = () => {
      const step = steps.shift();
      if (step === undefined) throw new Error('the command still waits');
      step(press);
    };
    return this.shoal(line, { onSleep, interrupt: (given) => (press = given) });
  }

  get changes(): VolumeChange[] {
    return [...this.backend.view.list('VolumeChange')];
  }

  get change(): VolumeChange {
    return this.changes.at(-1)!;
  }

  commit(...Operations: OperationInit[]): void {
    this.backend.commit({ Operations, Time: new Date().toISOString() });
  }

  /** What the leader does next. */
  advance(): void {
    this.commit(...advanceChange(this.backend.view, this.change, Date.now()));
  }

  /** Begins to fill the copy, of which the second pass is at 40 %. */
  fill(): void {
    this.advance();
    const node = this.backend.view.get('Node', this.change.ToNodeID)!.Description!.Hostname;
    this.addVolume(node, 'shop_data', { Labels: stackLabels('shop') });
    const bytes = { DoneBytes: 120 * MiB, TotalBytes: 300 * MiB, SentBytes: 310 * MiB };
    this.report({ State: 'working', Pass: 2, PassMilliseconds: 1_200, ...bytes });
  }

  report(Status: VolumeWorkStatusInit): void {
    this.commit(updateIfUnchanged('VolumeWork', { ...workOf(this.backend.view, this.change, 'send')!, Status }));
  }

  fail(why: string): void {
    this.commit(...failChange(this.backend.view, this.change, Date.now(), why));
  }

  /** Ends the move as done. The successor has not started yet. */
  complete(): void {
    const { view } = this.backend;
    const task = view.get('Task', 'task1shop_db')!;
    const successor = {
      ...task,
      ID: 'successor',
      NodeID: this.change.ToNodeID,
      Status: { State: 'starting' as const },
    };
    this.commit(
      updateIfUnchanged('VolumeChange', { ...this.change, StoppedAt: '2030-01-01T00:00:00Z' }),
      updateIfUnchanged('Task', { ...task, DesiredState: 'shutdown' }),
      { Action: 'create', Task: successor },
    );
    this.observeTask(task.ID, { State: 'shutdown' });
    this.commit(...completeChange(view, this.change, Date.now()));
  }

  startSuccessor(): void {
    const Operations = [{ Action: 'observe', Task: { ID: 'successor', Status: { State: 'running' as const } } }];
    this.backend.commit({ Operations, Time: '2030-01-01T00:00:02.500Z' });
  }

  observeTask(ID: string, Status: TaskStatusInit): void {
    this.commit({ Action: 'observe', Task: { ID, Status } });
  }

  /** As node2 does with what a move has left there. */
  setAside(): void {
    const { view } = this.backend;
    const copy = [...view.list('VolumeCopy')].find(({ Purpose }) => Purpose === 'moved')!;
    this.commit(updateIfUnchanged('VolumeCopy', { ...copy, IsInPlace: false }), {
      Action: 'remove',
      Kind: 'Volume',
      ID: view.volumeOn('n2', 'shop_data')!.ID,
    });
    for (const part of [undefined, 'shop_data'])
      this.addVolume('node2', copyVolumeName(copy.ID, part), { Labels: { [copyLabel]: copy.ID } });
  }

  /** A whole move of shop_data to node3. */
  async move(): Promise<void> {
    await this.call('POST', '/shoal/volumes/shop_data/move', { Node: 'node3' });
    this.fill();
    this.complete();
    this.startSuccessor();
    this.setAside();
  }

  async problems(): Promise<Record<string, string>[]> {
    const { Problems } = (await this.call('GET', '/shoal/status')).body;
    return Problems.filter(({ Code }: { Code: string }) => /^(volume|drain)-/.test(Code));
  }
}
