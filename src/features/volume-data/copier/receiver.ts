import { closeSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { BaseReader } from './base-reader.js';
import { CopyState } from './copy-state.js';
import { CopierRefusal, type DaemonLink } from './daemon-link.js';
import { JournalWriter, journalSource } from './journal.js';
import { badStream, type RecordFields, RecordReader, recordKinds, streamVersion } from './records.js';
import { openRootFolder } from './system-calls.js';
import { TargetDisks } from './target-disks.js';
import { emptyFolder, type RootReceiver, TreeReceiver } from './tree-receiver.js';
import { type Growth, TreeRehearsal } from './tree-rehearsal.js';

interface Copy {
  state: CopyState;
  roots: readonly number[];
  disks: TargetDisks;
}

/** Where the records of passes go. */
interface Destination {
  enter(position: number, root: number): RootReceiver;
  journal?: JournalWriter;
  base?: BaseReader | undefined;
}

/** The program that writes the copy: into the roots until the first commit, and through a journal from then on. */
export class CopyReceiver {
  private volume: RootReceiver | undefined;

  constructor(private readonly link: DaemonLink) {}

  place(): { root?: number; path: string[] } {
    return { root: this.volume?.root, path: this.volume?.path() ?? [] };
  }

  /** Goes on until its input ends. */
  async run(folder: string, paths: readonly string[], baseDirectory?: string): Promise<never> {
    const { link } = this;
    const state = new CopyState(link, folder);
    if (state.wasCommitted) throw new CopierRefusal({ is: 'committed-before' });
    const roots = paths.map(openRootFolder);
    for (const root of roots) emptyFolder(root, () => link.tick());
    const copy = { state, roots, disks: new TargetDisks(link, [...roots, state.fd]) };
    const records = new RecordReader(link);
    checkBeginning(records.next(), roots.length);

    const base = baseDirectory === undefined ? undefined : new BaseReader(baseDirectory, join(folder, 'matches'));
    await this.receiveInPlace(copy, records, base);
    for (;;) {
      link.report({ is: 'committed' });
      await this.receiveIntoJournal(copy, records);
      await this.applyJournal(copy);
    }
  }

  /** Completes what a receiver has committed, if it has not done so itself. */
  async finish(folder: string, paths: readonly string[]): Promise<void> {
    const state = new CopyState(this.link, folder);
    state.dropUncommittedJournal();
    if (state.isApplying) {
      const roots = state.inOrderOfJournal(paths.map(openRootFolder));
      await this.applyJournal({ state, roots, disks: new TargetDisks(this.link, roots) });
    }
    this.link.report({ is: 'finished' });
  }

  private async receiveInPlace(copy: Copy, records: RecordReader, base: BaseReader | undefined): Promise<void> {
    const onWrite = (bytes: number) => this.wroteAboveReserve(copy, bytes);
    const enter = (position: number, root: number) => new TreeReceiver(position, root, onWrite, base);
    await this.receivePasses(copy, records, { enter, base });
    await copy.disks.flush();
    await copy.state.markComplete(copy.roots);
  }

  private async receiveIntoJournal(copy: Copy, records: RecordReader): Promise<void> {
    const { state, roots, disks } = copy;
    const growth = roots.map(() => ({ bytes: 0, files: 0 }));
    const journal = new JournalWriter(state, (bytes) => this.wroteAboveReserve(copy, bytes));
    const enter = (position: number) => new TreeRehearsal(position, state.fd, growth[position] as Growth);
    try {
      await this.receivePasses(copy, records, { enter, journal });
      disks.expect(growth);
    } catch (error) {
      journal.close();
      state.dropUncommittedJournal();
      throw error;
    }
    await state.commitJournal();
  }

  /**
   * May be broken off and repeated. A pass can be applied on top of any part of itself, since it deals with each name once: what it
   * changes in place or links to is, at that point and ever after, what the sender meant.
   */
  private async applyJournal(copy: Copy): Promise<void> {
    const { state, disks } = copy;
    // It may take from the reserve: stopping would leave no state at all.
    const onWrite = (bytes: number) => {
      disks.wrote(bytes);
      this.link.tick();
    };
    const enter = (position: number, root: number) => new TreeReceiver(position, root, onWrite);
    for (const file of state.journalFiles()) {
      const fd = openSync(file, 'r');
      const end = await this.receiveRoots(copy, new RecordReader(journalSource(fd)), { enter });
      if (end.kind !== recordKinds.passed) throw outOfPlace(end);
      closeSync(fd);
      await disks.flush();
      await state.markApplied(file);
    }
    await state.markAllApplied();
  }

  /** Returns once a commit has shown that all has arrived. */
  private async receivePasses(copy: Copy, records: RecordReader, destination: Destination): Promise<void> {
    const { roots, disks } = copy;
    const { journal, base } = destination;
    for (let mayCommit = journal !== undefined; ;) {
      const before = records.count;
      const fields = await this.receiveRoots(copy, records, destination);
      if (fields.kind === recordKinds.growth) {
        disks.expect(roots.map(() => ({ bytes: fields.number(), files: fields.number() })));
      } else if (fields.kind === recordKinds.passed) {
        if (journal) await journal.endPass(records.bytes());
        // While the service still runs, so that the commit has only the last pass to flush.
        else if (!fields.count()) await disks.flush();
        base?.reportMatches(this.link);
        this.link.report({ is: 'applied' });
      } else if (fields.kind === recordKinds.commit && mayCommit && records.count === before + 1) {
        if (fields.text() !== records.takeDigest()) throw badStream('what arrived is not what was sent');
        return;
      } else throw outOfPlace(fields);
      mayCommit = fields.kind === recordKinds.passed;
    }
  }

  /** Returns the first record that belongs to no root. */
  private async receiveRoots({ roots, disks }: Copy, records: RecordReader, { enter, journal }: Destination) {
    for (;;) {
      if (disks.isFlushDue) await disks.startFlush();
      const fields = records.next();
      if (this.volume) {
        this.volume.apply(fields);
        if (this.volume.hasLeftRoot) this.volume = undefined;
      } else if (fields.kind === recordKinds.root) {
        const position = fields.count();
        const root = roots[position];
        if (root === undefined) throw badStream(`there is no volume ${position}`);
        this.volume = enter(position, root);
      } else return fields;
      journal?.add(records.bytes());
    }
  }

  private wroteAboveReserve({ disks }: Copy, bytes: number): void {
    disks.wrote(bytes);
    disks.checkReserve();
    this.link.tick();
  }
}

const outOfPlace = ({ kind }: RecordFields) => badStream(`a record of kind ${kind} is out of place`);

function checkBeginning(fields: RecordFields, roots: number): void {
  if (fields.kind !== recordKinds.begin) throw badStream('it has no beginning');
  if (fields.count() !== streamVersion)
    throw new Error('the two nodes copy in different formats; run the same version of Shoal on both');
  const sent = fields.count();
  if (sent !== roots) throw new Error(`${sent} volumes are sent, and ${roots} expected`);
}
