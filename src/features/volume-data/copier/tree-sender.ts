import { closeSync, constants, fdatasync, fdatasyncSync, statfsSync } from 'node:fs';
import { promisify } from 'node:util';
import type { BlockSender } from './block-sender.js';
import type { DaemonLink } from './daemon-link.js';
import { refuseHiddenAttributes, refuseOverlayLayers } from './hidden-attributes.js';
import { writeMetadata } from './metadata.js';
import type { RecordWriter } from './records.js';
import { isAsSent, type SentInode, type SentName, type SentTree, stampOf, textOfName } from './sent-tree.js';
import {
  errnoCodeOf,
  type FileStatus,
  finishWriteBack,
  namesInFolder,
  openPinned,
  pathOfPinned,
  pinAt,
  statusAt,
  statusOfOpen,
  targetOfPinned,
} from './system-calls.js';
import { VolumeSize } from './volume-size.js';

const { S_IFDIR, S_IFREG, S_IFLNK } = constants;
const fileSystems = { ext4: 0xef53, xfs: 0x58465342, tmpfs: 0x01021994 };
/** The flush of a smaller file does not take so long that signs of life would be missed. */
const largeFile_bytes = 1024 ** 2;

export interface PassTools {
  link: DaemonLink;
  out: RecordWriter;
  tree: SentTree;
  blocks: BlockSender;
}

interface OpenFolder {
  fd: number;
  text: string;
  sent: SentInode;
  isNew: boolean;
  names: Iterator<string>;
}

/** One pass over one volume. What changes under it is left to the next pass. */
export class TreeSender {
  /** Of what it has finished. */
  readonly size = new VolumeSize();
  /** Of the file that it is at. */
  read_bytes = 0;
  private readonly folders: OpenFolder[] = [];
  /** How many of them the receiver has entered: it hears nothing of folders without changes. */
  private entered = 0;
  private current: string | undefined;
  private readonly fileSystemOf = new Map<number, number>();

  constructor(
    private readonly tools: PassTools,
    readonly root: number,
    private readonly pass: { number: number; isLast: boolean },
  ) {}

  /** Where it is. */
  path(): string[] {
    return [...this.folders.slice(1).map(({ text }) => text), ...(this.current === undefined ? [] : [this.current])];
  }

  async send(rootFolder: number, sent: SentInode): Promise<void> {
    this.enter(rootFolder, '', statusOfOpen(rootFolder), sent, false);
    for (let folder = this.folders.at(-1); folder; folder = this.folders.at(-1)) {
      this.tools.link.tick();
      const { done, value: text } = folder.names.next();
      this.current = text;
      if (done) this.leave(folder);
      else await this.visit(folder, text);
      this.current = undefined;
    }
  }

  private enter(pinned: number, text: string, status: FileStatus, sent: SentInode, isNew: boolean): void {
    const { tree, link } = this.tools;
    const fd = openPinned(pinned);
    this.folders.push({ fd, text, sent, isNew, names: namesInFolder(fd) });
    this.current = undefined;
    if (isAsSent(sent, status)) return;
    if (this.fileSystem(fd, status) === fileSystems.ext4) refuseHiddenAttributes(fd);
    Object.assign(sent, stampOf(status));
    this.announceFolders();
    // First, so that their room is free for what has replaced them.
    for (const name of tree.namesIn(sent)) {
      link.tick();
      if (!statusAt(fd, textOfName(name))) this.remove(name);
    }
  }

  private leave({ fd, sent }: OpenFolder): void {
    const { out, tree } = this.tools;
    if (this.entered === this.folders.length) {
      writeMetadata(out.begin('close'), fd, statusOfOpen(fd));
      out.end();
      tree.inodes.save(sent);
      this.entered--;
    }
    closeSync(fd);
    this.folders.pop();
  }

  private announceFolders(): RecordWriter {
    const { out } = this.tools;
    for (; this.entered < this.folders.length; this.entered++) {
      const { text, isNew } = this.folders[this.entered] as OpenFolder;
      if (this.entered === 0) out.begin('root').number(this.root).end();
      else out.begin('folder').text(text).number(Number(isNew)).end();
    }
    return out;
  }

  private remove(name: SentName): void {
    this.announceFolders().begin('remove').text(textOfName(name)).end();
    this.tools.tree.point(name, 0);
  }

  private async visit(folder: OpenFolder, text: string): Promise<void> {
    const { tree } = this.tools;
    const name = tree.find(folder.sent, text);
    // A folder that changes may list a name twice. A pass that dealt with it twice could not be repeated from a journal.
    if (name?.metIn === this.pass.number) return;
    let sent = name?.inode ? tree.inodes.get(name.inode) : undefined;
    if (sent && sent.type !== S_IFDIR && sent.claimedIn === 0) {
      const status = statusAt(folder.fd, text);
      if (status?.links === 1 && isAsSent(sent, status)) return this.size.add(status);
    }
    // From here on, all is about one inode, whatever happens to its name.
    const pinned = pinAt(folder.fd, text);
    if (pinned === undefined) return;
    try {
      const status = statusOfOpen(pinned);
      refuseOverlayLayers(folder.text, text, status);
      if (name && sent && sent.type !== status.type) {
        this.remove(name);
        sent = undefined;
      }
      if (name) tree.meet(name, this.pass.number);
      else this.announceFolders(); // so that the folder is saved, with its new name
      const entry = name ?? tree.addName(folder.sent, text, this.pass.number);
      if (status.type === S_IFDIR) this.enter(pinned, text, status, sent ?? this.create(entry, S_IFDIR), !sent);
      else if (!this.sendAsLink(entry, status)) await this.sendInode(pinned, entry, status, sent);
      this.size.add(status);
      this.read_bytes = 0;
    } finally {
      closeSync(pinned);
    }
  }

  private create(name: SentName, type: number): SentInode {
    const sent = this.tools.tree.inodes.add({ type, name: name.id });
    this.tools.tree.point(name, sent.id);
    return sent;
  }

  /** False unless this pass has met the file under another name. */
  private sendAsLink(name: SentName, status: FileStatus): boolean {
    const { tree, out } = this.tools;
    const first = status.links > 1 ? tree.claimed(this.root, status) : undefined;
    if (first?.type !== status.type) return false;
    if (name.inode === first.id) return true;
    const path = tree.pathOf(first);
    if (!path) return false;
    this.announceFolders().begin('link').text(textOfName(name));
    for (const text of path) out.text(text);
    out.end();
    tree.point(name, first.id);
    return true;
  }

  private async sendInode(pinned: number, name: SentName, status: FileStatus, before?: SentInode): Promise<void> {
    const { tree } = this.tools;
    // Names that were links to one file may be so no longer: the first keeps it.
    let sent = before?.claimedIn === this.pass.number ? undefined : before;
    if (!sent || !isAsSent(sent, status)) {
      if (status.type === S_IFREG) sent = await this.sendFile(pinned, name, status, sent);
      else sent = this.sendSpecial(pinned, name, status);
      if (!sent) return;
    }
    sent.name = name.id;
    if (status.links > 1 || sent.claimedIn !== 0) sent.claimedIn = this.pass.number;
    if (status.links > 1) tree.claim(this.root, status, sent);
    tree.inodes.save(sent);
  }

  private sendSpecial(pinned: number, name: SentName, status: FileStatus): SentInode {
    const sent = Object.assign(this.create(name, status.type), stampOf(status));
    const out = this.announceFolders().begin('special').text(textOfName(name));
    out.number(status.type).number(status.represents);
    writeMetadata(out.text(status.type === S_IFLNK ? targetOfPinned(pinned) : ''), pinned, status);
    out.end();
    return sent;
  }

  private async sendFile(pinned: number, name: SentName, status: FileStatus, before?: SentInode) {
    let fd: number;
    try {
      fd = openPinned(pinned);
    } catch (error) {
      if (errnoCodeOf(error) === 'EAGAIN' && !this.pass.isLast) return undefined; // a running program has a lease on it
      throw error;
    }
    try {
      if (this.fileSystem(fd, status) === fileSystems.ext4) refuseHiddenAttributes(fd);
      const stamp = stampOf(status);
      // Tasks do not wait for a flush: what the last pass reads, the next round reads again.
      const isWatched = stamp.isTrusted === 1 && !this.pass.isLast && (await this.watchMappedWrites(fd, status));
      const sent = before ?? this.create(name, S_IFREG);
      const out = this.announceFolders();
      out.begin('file').text(textOfName(name)).number(Number(!before)).number(status.size).end();
      const isWhole = this.tools.blocks.send(this.tools.tree.hashes, fd, sent, status.size);
      writeMetadata(out.begin('close'), fd, status);
      out.end();
      return Object.assign(sent, stamp, { isTrusted: Number(isWatched && isWhole) });
    } finally {
      closeSync(fd);
    }
  }

  private fileSystem(fd: number, { device }: FileStatus): number {
    return this.fileSystemOf.getOrInsertComputed(device, () => statfsSync(pathOfPinned(fd)).type);
  }

  /**
   * A write through mmap changes the file's time only if the page was clean. So its pages are written back before it is read.
   * False where that does not help.
   */
  private async watchMappedWrites(fd: number, status: FileStatus): Promise<boolean> {
    const fileSystem = this.fileSystem(fd, status);
    if (fileSystem === fileSystems.tmpfs) return false;
    if (status.size >= largeFile_bytes) await this.tools.link.during(promisify(fdatasync)(fd));
    // On these, fdatasync empties the disk's cache even for a clean file.
    else if (fileSystem === fileSystems.ext4 || fileSystem === fileSystems.xfs) finishWriteBack(fd);
    else fdatasyncSync(fd);
    return true;
  }
}
