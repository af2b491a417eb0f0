import { closeSync, constants } from 'node:fs';
import { closing, type FileStatus, namesInFolder, openPinned, pinAt, statusAt, statusOfOpen } from './system-calls.js';

const page_bytes = 4096;

/** A file with several names counts in parts, one for each. */
export class VolumeSize {
  /** Without holes. */
  data_bytes = 0;
  /** What a copy takes on a disk, roughly. */
  room_bytes = 0;
  files = 0;
  /** The lengths of the files, which do not depend on the file system. */
  length_bytes = 0;

  add(status: FileStatus): void {
    const share = status.type === constants.S_IFDIR ? 1 : 1 / Math.max(1, status.links);
    const bytes = Math.min(status.size, status.allocated);
    if (status.type === constants.S_IFREG) this.data_bytes += bytes * share;
    if (status.type === constants.S_IFREG) this.length_bytes += status.size;
    this.room_bytes += Math.ceil(bytes / page_bytes) * page_bytes * share;
    this.files += share;
  }
}

export function measureVolume(root: number, tick: () => void): VolumeSize {
  const size = new VolumeSize();
  const open = (pinned: number) => {
    const fd = openPinned(pinned);
    return { fd, names: namesInFolder(fd) };
  };
  const folders = [open(root)];
  for (let folder = folders.at(-1); folder; folder = folders.at(-1)) {
    tick();
    const { done, value: name } = folder.names.next();
    if (done) {
      closeSync(folder.fd);
      folders.pop();
      continue;
    }
    const status = statusAt(folder.fd, name);
    if (status) size.add(status);
    const pinned = status?.type === constants.S_IFDIR ? pinAt(folder.fd, name) : undefined;
    if (pinned !== undefined)
      closing(pinned, () => statusOfOpen(pinned).type === constants.S_IFDIR && folders.push(open(pinned)));
  }
  return size;
}
