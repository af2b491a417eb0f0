import type { Logger } from 'winston';
import { RecordFile } from './record-file.js';

/** An image that the cluster brought to this node. */
export interface ImageCopy {
  /** The engine's name of it. */
  name: string;
  /** The image's ID on the node that it is from, and on this one. They differ between kinds of image stores. */
  originID: string;
  localID: string;
  /** See StoredImage. */
  isLocal: boolean;
  /** Named after its key, which no registry knows. */
  isPinned?: boolean | undefined;
}

/** Remembers which of the node's images are copies. */
export class ImageCopies extends RecordFile<ImageCopy> {
  constructor(file: string, log: Logger) {
    super(file, log, ({ name }) => name);
  }
}
