import { backupController } from '../../src/features/volume-data/backups/controller.js';
import { updateIfUnchanged } from '../../src/manager/replicated-store/optimistic-updates.js';
import { seededRandom } from '../../src/model/random.js';
import type { BackupSnapshotInit, VolumeBackup, VolumeWork, VolumeWorkStatusInit } from '../../src/model/types.js';
import { MovingCluster } from './moving-cluster.js';
import { stackLabels } from './reported-volumes.js';

export const bucket = 's3:https://s3.example.com/backups';

/** The labels of backups: '' is the main one. */
export function backupLabelsOf(settings: Readonly<Record<string, string | undefined>> = {}): Record<string, string> {
  const all = { '': '0 3 * * *', repository: bucket, password: 'key', ...settings };
  const given = Object.entries(all).filter(([, value]) => value !== undefined);
  return Object.fromEntries(given.map(([name, value]) => [`shoal.volume.backup${name && `.${name}`}`, value]));
}

/** A MovingCluster with the secret shop_key. The test runs the leader's controller of backups, and reports as the nodes do. */
export class BackupCluster extends MovingCluster {
  /** The leader's time of day. */
  now = Date.now();
  /** What a node answers when it is to list a repository; undefined: nothing. */
  listing: VolumeWorkStatusInit | undefined = { State: 'done' };
  /** The work that has asked for that. */
  readonly listings: VolumeWork[] = [];
  readonly #random = seededRandom(1);

  override async start(): Promise<this> {
    await super.start();
    await this.addSecret('shop_key', 'shop');
    this.backend.manager()!.watch(({ changes }) => {
      for (const { kind, before, after } of changes) {
        const work = after as VolumeWork;
        if (kind !== 'VolumeWork' || before || work.Action !== 'snapshots') continue;
        this.listings.push(work);
        if (this.listing) setImmediate(() => this.reportOf(work, this.listing!));
      }
    });
    return this;
  }

  /** Its value is `value of NAME`. Returns its ID. */
  async addSecret(Name: string, stack = ''): Promise<string> {
    const Data = Buffer.from(`value of ${Name}`).toString('base64');
    return (await this.call('POST', '/secrets/create', { Name, Data, Labels: stack ? stackLabels(stack) : {} })).body
      .ID;
  }

  /** Gives the service these labels of backups in place of those that it has. */
  async label(labels = backupLabelsOf(), service = 'shop_db', token = {}) {
    const { Spec } = (await this.call('GET', `/services/${service}`)).body;
    const others = Object.entries(Spec.Labels).filter(([name]) => !name.startsWith('shoal.volume.backup'));
    const Labels = { ...Object.fromEntries(others), ...labels };
    const answer = await this.deploy({ ...Spec, Labels }, token, 'removeLabels=true');
    this.lead();
    return answer;
  }

  /** Plans until nothing is left to do, and returns when the controller wants to be woken. */
  lead(now: number | string = this.now): number | undefined {
    this.now = new Date(now).getTime();
    for (let plans = 0; plans < 10; plans++) {
      const { transactions, wakeAt } = backupController.plan(this.backend.view, this.now, this.#random);
      if (transactions.length === 0) return wakeAt;
      for (const transaction of transactions) this.backend.commit(transaction);
    }
    throw new Error('the controller does not come to rest');
  }

  /** Lets the first planned time come. */
  leadAtNextTime(): void {
    this.lead(this.records.map(({ NextAt }) => NextAt).sort()[0]);
  }

  get records(): VolumeBackup[] {
    return [...this.backend.view.list('VolumeBackup')];
  }

  get works(): VolumeWork[] {
    return [...this.backend.view.list('VolumeWork')].filter(({ Action }) => Action === 'backup');
  }

  /** The staged copies that are not discarded. */
  get staged(): string[] {
    const copies = [...this.backend.view.list('VolumeCopy')];
    return copies.filter(({ Purpose, IsDiscarded }) => Purpose === 'staged' && !IsDiscarded).map(({ ID }) => ID);
  }

  reportOf({ ID }: VolumeWork, Status: VolumeWorkStatusInit): void {
    this.commit(updateIfUnchanged('VolumeWork', { ...this.backend.view.get('VolumeWork', ID), Status }));
  }

  /** Of the first backup; by default that it is done. */
  reportBackup(status: VolumeWorkStatusInit = {}): void {
    const done = {
      State: 'done' as const,
      Snapshots: [{ ID: 'a1'.repeat(32), Size: 3 * 2 ** 20 }],
      PauseMilliseconds: 300,
    };
    this.reportOf(this.works[0]!, status.State ? status : { ...done, ...status });
    this.lead();
  }

  /** The end of a series of this cluster. */
  get here(): string {
    return `@${this.backend.view.cluster()!.ID.slice(0, 8)}`;
  }

  /** The repository has these, a day apart, with the IDs 1111…, 2222… */
  setSnapshots(...snapshots: BackupSnapshotInit[]): void {
    const usual = { Series: `shop_db.1:shop_data${this.here}`, Volumes: ['shop_data'], Stack: 'shop', Size: 2 ** 20 };
    const Snapshots = snapshots.map((one, at) => {
      return { ID: String(at + 1).repeat(64), Time: `2020-01-0${at + 1}T03:00:00Z`, ...usual, ...one };
    });
    this.listing = { State: 'done', Snapshots };
  }
}
