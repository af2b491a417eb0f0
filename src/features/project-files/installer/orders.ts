import type { FileComparison } from '../../../model/types.js';
import type { UploadEntry } from '../../../model/volume/upload-format.js';

// The daemon and the helper program exchange frames: an order in JSON, then requests for blobs, each followed by those blobs, and then the outcome.

export interface FileOwner {
  uid: number;
  gid: number;
}

export interface OwnMount {
  /** Relative to the stack's directory. */
  path: string;
  isReadOnly: boolean;
  /** The node should have data there. If the directory is missing, it stays so, and the engine refuses the task. */
  isExpected: boolean;
  upload: { isFile: boolean; digest: string } | undefined;
}

export interface InstallOutcome {
  /** Something is left to do when the task starts. */
  isPending: boolean;
  conflicts: string[];
}

export interface InstallerOrders {
  /** Without `owner` it only prepares, and changes no file that a running task may have. */
  install(order: { mounts: OwnMount[]; owner?: FileOwner | undefined }): Promise<InstallOutcome>;
  /** Removes the read-only uploads other than `kept`. */
  sweep(order: { kept: string[] }): Promise<void>;
  identify(order: { path: string }): Promise<string>;
  compare(order: { path: string; entries: UploadEntry[] }): Promise<Partial<FileComparison>>;
}

export interface InstallerMessage {
  needs?: readonly string[];
  error?: string;
  outcome?: unknown;
}
