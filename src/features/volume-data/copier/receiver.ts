import { open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { DaemonLink } from './daemon-link.js';
import { badStream, type RecordFields, RecordReader, recordKinds, streamVersion } from './records.js';
import { openRootFolder } from './system-calls.js';
import { TargetDisks } from './target-disks.js';
import { emptyFolder, TreeReceiver } from './tree-receiver.js';

async function syncPath(path: string, flags: 'r' | 'w'): Promise<void> {
  const file = await open(path, flags);
  await file.sync().finally(() => file.close());
}

/** The program that writes the copy. The file `complete` in its state folder exists only while the roots are a whole copy, on disk. */
export class CopyReceiver {
  private volume: TreeReceiver | undefined;

  constructor(private readonly link: DaemonLink) {}

  place(): { root?: number; path: string[] } {
    return { root: this.volume?.root, path: this.volume?.path() ?? [] };
  }

  /** Returns after the commit. */
  async run(state: string, paths: readonly string[]): Promise<void> {
    const { link } = this;
    const complete = join(state, 'complete');
    await link.during(rm(complete, { force: true }).then(() => syncPath(state, 'r')));
    const roots = paths.map(openRootFolder);
    for (const root of roots) emptyFolder(root, () => link.tick());

    const disks = new TargetDisks(link, roots);
    const records = new RecordReader(link);
    checkBeginning(records.next(), roots.length);
    const commit = await this.receivePasses(records, roots, disks);
    if (commit.text() !== records.finishDigest()) throw badStream('what arrived is not what was sent');
    await disks.flush();
    await link.during(syncPath(complete, 'w').then(() => syncPath(state, 'r')));
    link.report({ is: 'committed' });
  }

  /** Returns the record that commits them. */
  private async receivePasses(records: RecordReader, roots: number[], disks: TargetDisks): Promise<RecordFields> {
    const onWrite = (bytes: number) => {
      disks.wrote(bytes);
      this.link.tick();
    };
    for (let hasPassed = false; ; ) {
      if (disks.isFlushDue) await disks.startFlush();
      const fields = records.next();
      if (this.volume) {
        this.volume.apply(fields);
        if (this.volume.hasLeftRoot) this.volume = undefined;
      } else if (fields.kind === recordKinds.root) {
        const position = fields.count();
        const root = roots[position];
        if (root === undefined) throw badStream(`there is no volume ${position}`);
        this.volume = new TreeReceiver(position, root, onWrite);
      } else if (fields.kind === recordKinds.growth) {
        disks.expect(roots.map(() => ({ bytes: fields.number(), files: fields.number() })));
      } else if (fields.kind === recordKinds.passed) {
        // While the service still runs, so that the commit has only the last pass to flush.
        if (!fields.count()) await disks.flush();
        this.link.report({ is: 'applied' });
      } else if (fields.kind === recordKinds.commit && hasPassed) return fields;
      else throw badStream(`a record of kind ${fields.kind} is out of place`);
      hasPassed = fields.kind === recordKinds.passed;
    }
  }
}

function checkBeginning(fields: RecordFields, roots: number): void {
  if (fields.kind !== recordKinds.begin) throw badStream('it has no beginning');
  if (fields.count() !== streamVersion)
    throw new Error('the two nodes copy in different formats; run the same version of Shoal on both');
  const sent = fields.count();
  if (sent !== roots) throw new Error(`${sent} volumes are sent, and ${roots} expected`);
}
