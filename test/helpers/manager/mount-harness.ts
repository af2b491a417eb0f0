import { MountController } from '../../../src/features/volume-data/mounts/controller.js';
import { VolumeHarness } from './volume-harness.js';

/** Also records host directories and anonymous volumes. As on a leader, that controller finishes before tasks are planned. */
export class MountHarness extends VolumeHarness {
  override plan(): boolean {
    const { transactions } = new MountController().plan(this.store, this.now, this.random);
    for (const transaction of transactions) this.apply(transaction);
    return transactions.length > 0 || super.plan();
  }
}
