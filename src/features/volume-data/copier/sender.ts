import { constants } from 'node:fs';
import { join } from 'node:path';
import { BlockOffers } from './block-offers.js';
import { BlockSender } from './block-sender.js';
import type { DaemonLink } from './daemon-link.js';
import type { CopierCommand } from './protocol.js';
import { RecordWriter, streamVersion } from './records.js';
import { type SentInode, SentTree } from './sent-tree.js';
import { openRootFolder } from './system-calls.js';
import { type PassTools, TreeSender } from './tree-sender.js';
import { measureVolume, VolumeSize } from './volume-size.js';

/**
 * The daemon limits what is sent, but a later pass reads much and sends little. It may read so many times the rate: the shorter it is,
 * the less is left for the last one.
 */
const readsPerRate = 4;
const longestRest_ms = 100;

const dataIn = (sizes: readonly VolumeSize[]) => sizes.reduce((sum, { data_bytes }) => sum + data_bytes, 0);

/** The program that reads the volumes. */
export class CopySender {
  private passes = 0;
  private input = '';
  private volume: TreeSender | undefined;
  private readRate = 0;
  /** When the rate allows what has been read so far. */
  private paidAt = 0;

  constructor(private readonly link: DaemonLink) {}

  place(): { root?: number; path: string[] } {
    return { root: this.volume?.root, path: this.volume?.path() ?? [] };
  }

  /** Goes on until its input ends. */
  async run(scratch: string, paths: readonly string[]): Promise<never> {
    const out = new RecordWriter(this.link);
    const blocks = new BlockSender(out, (bytes) => this.onRead(bytes));
    const tools = { link: this.link, out, tree: new SentTree(scratch, () => this.link.tick()), blocks };
    const roots = paths.map((path) => ({
      fd: openRootFolder(path),
      sent: tools.tree.inodes.add({ type: constants.S_IFDIR }),
      size: new VolumeSize(),
    }));
    out.begin('begin').number(streamVersion).number(roots.length).end();
    for (;;) {
      const command = this.nextCommand();
      if (command.do === 'confirm') blocks.offers?.confirm(tools.tree, command);
      else if (command.do === 'commit') out.commit();
      else {
        blocks.offers?.finish();
        blocks.offers = command.do === 'offer' ? new BlockOffers(join(scratch, 'offers')) : undefined;
        await this.pass(tools, roots, command);
      }
    }
  }

  private nextCommand(): CopierCommand {
    const piece = Buffer.alloc(1024);
    while (!this.input.includes('\n')) this.input += piece.toString('latin1', 0, this.link.read(piece, 0));
    const line = this.input.slice(0, this.input.indexOf('\n') + 1);
    this.input = this.input.slice(line.length);
    return JSON.parse(line);
  }

  private async pass(tools: PassTools, roots: SentRoot[], { isLast, rate }: { isLast: boolean; rate: number }) {
    const { link, out } = tools;
    const writtenBefore = out.written_bytes;
    this.readRate = rate * readsPerRate;
    link.onTick = () => link.rest(0);
    if (!isLast && tools.tree.hasDoubled) tools.tree = tools.tree.compact(roots);
    // A service waits for the last pass, which therefore goes by the sizes of the one before.
    const expected = dataIn(isLast && this.passes > 0 ? roots.map(({ size }) => size) : this.announce(out, roots));
    const finished: VolumeSize[] = [];
    const progress = (total_bytes: number) => {
      const current = this.volume ? this.volume.size.data_bytes + this.volume.read_bytes : 0;
      const done_bytes = Math.round(dataIn(finished) + current);
      const sent_bytes = out.written_bytes - writtenBefore;
      return { done_bytes, total_bytes: Math.max(done_bytes, Math.round(total_bytes)), sent_bytes };
    };
    link.report({ is: 'progress', ...progress(expected) });
    link.onTick = () => {
      link.rest(0);
      link.report({ is: 'progress', ...progress(expected) });
    };
    const pass = { number: ++this.passes, isLast };
    for (const [position, root] of roots.entries()) {
      this.volume = new TreeSender(tools, position, pass);
      await this.volume.send(root.fd, root.sent);
      root.size = this.volume.size;
      finished.push(root.size);
      this.volume = undefined;
    }
    tools.tree.endPass();
    link.onTick = () => {};
    out.begin('passed').number(Number(isLast)).end();
    out.flush();
    link.report({ is: 'passed', ...progress(0) });
  }

  /** Measures the volumes, and lets the receiver see whether they will fit. */
  private announce(out: RecordWriter, roots: readonly SentRoot[]): VolumeSize[] {
    const measured = roots.map(({ fd, size }) => ({ before: size, now: measureVolume(fd, () => this.link.tick()) }));
    const positionOfMost = (of: 'room_bytes' | 'files') => {
      const amounts = measured.map(({ now }) => now[of]);
      return amounts.indexOf(Math.max(...amounts));
    };
    const [largest, withMostFiles] = [positionOfMost('room_bytes'), positionOfMost('files')];
    const length_bytes = measured.reduce((sum, { now }) => sum + now.length_bytes, 0);
    this.link.report({ is: 'measured', largest, withMostFiles, length_bytes });
    out.begin('growth');
    for (const { before, now } of measured)
      out.number(Math.round(now.room_bytes - before.room_bytes)).number(Math.round(now.files - before.files));
    out.end();
    out.flush();
    return measured.map(({ now }) => now);
  }

  private onRead(bytes: number): void {
    if (this.volume) this.volume.read_bytes += bytes;
    this.link.tick();
    if (this.readRate === 0) return;
    this.paidAt = Math.max(this.paidAt, performance.now() - longestRest_ms) + (bytes / this.readRate) * 1000;
    for (let left = this.paidAt - performance.now(); left > 0; left = this.paidAt - performance.now()) {
      this.link.rest(Math.min(left, longestRest_ms));
      this.link.tick();
    }
  }
}

interface SentRoot {
  fd: number;
  sent: SentInode;
  /** As the pass before found it. */
  size: VolumeSize;
}
