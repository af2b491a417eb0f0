import { workOf } from '../../src/features/volume-data/changes/progress.js';
import { updateIfUnchanged } from '../../src/manager/replicated-store/optimistic-updates.js';
import { outageOf } from '../../src/model/node/powered-off.js';
import type { VolumeCopy, VolumeCopyInit } from '../../src/model/types.js';
import { copyLabel, copyVolumeName } from '../../src/model/volume/copies.js';
import { MovingCluster } from './moving-cluster.js';
import { stackLabels } from './reported-volumes.js';

/** Long ago, so that no test depends on how long it takes. */
export const standbyStateAt = '2020-01-01T00:00:00Z';

/** A MovingCluster in which node3 has the standby copy `standby3` of shop_data. */
export class PromotingCluster extends MovingCluster {
  override async start(): Promise<this> {
    await super.start();
    this.addCopy('standby3', 'node3');
    return this;
  }

  /** A standby of node2, unless `fields` say otherwise. */
  addCopy(ID: string, node: string, fields: VolumeCopyInit = {}): void {
    const Volumes = [{ Name: 'shop_data', Driver: 'local', Labels: stackLabels('shop') }];
    const standby = { Purpose: 'standby' as const, SourceNodeID: 'n2', StateAt: standbyStateAt };
    const VolumeCopy = { ID, Stack: 'shop', Volumes, NodeID: this.nodeID(node), ...standby, ...fields };
    this.commit({ Action: 'create', VolumeCopy });
    this.addVolume(node, copyVolumeName(ID, 'shop_data'), { Labels: { [copyLabel]: ID } });
  }

  copy(id: string): VolumeCopy {
    return this.backend.view.get('VolumeCopy', id)!;
  }

  setState(node: string, State: 'ready' | 'down'): void {
    this.observeNode(node, { Status: { State } });
  }

  /** The node goes down, and its owner confirms that it is off. */
  powerOff(name: string): void {
    this.setState(name, 'down');
    const node = this.backend.view.get('Node', this.nodeID(name))!;
    const Labels = { ...node.Spec?.Labels, 'shoal.powered-off': outageOf(node) };
    this.commit(updateIfUnchanged('Node', { ...node, Spec: { ...node.Spec, Labels } }));
  }

  /** Takes a promotion, or a restore whose copy is filled, to the phase `installing`. */
  stopTasks(): void {
    this.advance();
    const task = this.backend.view.get('Task', 'task1shop_db')!;
    this.commit(updateIfUnchanged('Task', { ...task, DesiredState: 'shutdown' }));
    if (!this.change.IsSourceLost) this.observeTask(task.ID, { State: 'shutdown' });
    this.advance();
  }

  /** Ends it as done. The successor has not started yet. */
  install(): void {
    const { view } = this.backend;
    const { ToNodeID } = this.change;
    const HadData = view.volumeOn(ToNodeID, 'shop_data') !== undefined;
    if (!HadData) this.addVolume(view.get('Node', ToNodeID)!.Description!.Hostname, 'shop_data');
    const work = workOf(view, this.change, 'install')!;
    this.commit(updateIfUnchanged('VolumeWork', { ...work, Status: { State: 'done', HadData } }));
    this.advance();
    const successor = {
      ID: 'successor',
      NodeID: ToNodeID,
      DesiredState: 'running' as const,
      Status: { State: 'starting' as const },
    };
    this.commit({ Action: 'create', Task: { ...view.get('Task', 'task1shop_db'), ...successor } });
  }
}
