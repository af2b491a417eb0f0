import { backUp, listSnapshots, restoreSnapshot } from '../restic/actions.js';
import { sendVolumes } from './send.js';
import { namesIn, type WorkContext } from './work-context.js';

/** What a node does for each action of a VolumeWork. The work is done once that resolves. */
export const workActions: Readonly<Record<string, (context: WorkContext) => Promise<void>>> = {
  create: ({ machine, work }) => machine.create(work.Volumes),
  send: sendVolumes,
  async install({ machine, work, report }) {
    report({ HadData: (await machine.install(work.CopyID, work.Volumes, work.FormerCopyID)).hadData });
  },
  async 'set-aside'({ machine, work, report }) {
    report({ HadData: (await machine.setAside(work.CopyID, namesIn(work))).hadData });
  },
  remove: ({ machine, work }) => machine.remove(work.CopyID),
  backup: backUp,
  snapshots: listSnapshots,
  restore: restoreSnapshot,
};
