import type { VolumeCopy, VolumeDescription } from '../types.js';
import { copyVolumeName } from './copies.js';

// The files of a container that its node has given up are a copy with one volume. The labels of a volume cannot change, so the node creates an empty one
// beside it once the files are complete: the *receipt*. That stays as long as the container, so that what was deleted from the trash is not saved again.

/** On both volumes. That of a receipt has `SavedFiles` as JSON. */
export const savedFilesLabel = 'shoal.saved-files';

export interface SavedFiles {
  copyID: string;
  containerID: string;
  serviceID: string;
  /** Of the copy's volume, such as `db.1.files`. */
  name: string;
  savedAt_ms: number;
  size_bytes: number;
  /** Those that contain data, the topmost first. */
  directories: string[];
  /** The container was stopped, and outlasted the copying. */
  isWhole: boolean;
  /** The container ended by itself soon after its creation, as in a crash loop. */
  isBrief: boolean;
}

export const savedVolumeOf = ({ copyID, name }: SavedFiles): string => copyVolumeName(copyID, name);

/** No stack can create a volume with such a name: it has no underscore. */
export const receiptName = (copyID: string): string => `shoal-saved-${copyID}`;

/** Undefined unless the volume is a valid receipt. */
export function savedFilesIn({ Name, Labels }: Pick<VolumeDescription, 'Name' | 'Labels'>): SavedFiles | undefined {
  if (!/^shoal-saved-[a-z\d-]+$/.test(Name)) return undefined;
  try {
    const saved: SavedFiles = JSON.parse(Labels[savedFilesLabel] ?? '');
    return Name === receiptName(saved.copyID) && typeof saved.name === 'string' ? saved : undefined;
  } catch {
    return undefined;
  }
}

/** Undefined for all other copies. */
export const savedFilesOf = ({ ID, Volumes }: VolumeCopy): SavedFiles | undefined =>
  savedFilesIn({ Name: receiptName(ID), Labels: Volumes[0]?.Labels ?? {} });

/** Whether the volume has the files of a container, or is their receipt. */
export const isOfSavedFiles = ({ Name, Labels }: Pick<VolumeDescription, 'Name' | 'Labels'>): boolean =>
  savedFilesLabel in Labels && /^shoal-(?:saved|copy)-[a-z\d]+-(?:early|files)\b/.test(Name);
