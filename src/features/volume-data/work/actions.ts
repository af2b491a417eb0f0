import { codeOf } from '../../../model/errors.js';
import { keepsItsName, volumeNamesOf } from '../../../model/volume/copies.js';
import { checkRepository, testRestore } from '../backups/verification/actions.js';
import {
  addWorkerKey,
  backUp,
  changePassword,
  forgetSnapshots,
  installSnapshot,
  reportSnapshots,
  restoreSnapshot,
} from '../restic/actions.js';
import { keepCopy } from './keep.js';
import { sendVolumes } from './send.js';
import type { WorkContext } from './work-context.js';

/** What a node does for each action of a VolumeWork. The work is done once that resolves. */
export const workActions: Readonly<Record<string, (context: WorkContext) => Promise<void>>> = {
  create: ({ machine, work }) => machine.create(work.Volumes),
  send: sendVolumes,
  keep: keepCopy,
  async install(context) {
    const { machine, work, report } = context;
    if (work.Restore) return installSnapshot(context);
    const { hadData } = await machine.install(work.CopyID, work.Volumes, work.FormerCopyID).catch((error) => {
      report({ IsUndecided: codeOf(error) !== 'not-found' && codeOf(error) !== 'failed-precondition' });
      throw error;
    });
    report({ HadData: hadData });
  },
  async 'set-aside'({ machine, work, report }) {
    report({ HadData: (await machine.setAside(work.CopyID, volumeNamesOf(work))).hadData });
  },
  remove: ({ machine, work }) =>
    machine.remove(work.CopyID, volumeNamesOf({ Volumes: work.Volumes.filter(keepsItsName) })),
  backup: backUp,
  forget: forgetSnapshots,
  snapshots: reportSnapshots,
  async restore(context) {
    const { Volumes, Restore, CopyID } = context.work;
    if (Restore?.Repository === null) {
      const directories = new Map(Volumes.map(({ Name }, at) => [Name, Restore.Sources[at]!]));
      return context.files!.restore(Restore.SnapshotID, CopyID, directories);
    }
    if (Restore?.RequiresEmptyDirectories)
      await context.machine.create(Volumes.filter(({ Alias }) => Alias?.Directory));
    await restoreSnapshot(context);
  },
  'add-password': (context) => changePassword(context, 'add'),
  'remove-password': (context) => changePassword(context, 'remove'),
  'add-worker-key': addWorkerKey,
  check: checkRepository,
  verify: testRestore,
};
