import type { VolumeCopy, VolumeDescription } from '../types.js';

/** Of the engine's volumes that make up a VolumeCopy: its id. */
export const copyLabel = 'shoal.copy';

/** Of all helper containers, such as those that copy volumes: their owner, usually the id of their node. */
export const copierLabel = 'shoal.copier';

/** The engine's volume that has a copy's data of `volume`; without one, that which has its state. */
export function copyVolumeName(copyID: string, volume?: string): string {
  return volume === undefined ? `shoal-copy-${copyID}` : `shoal-copy-${copyID}-${volume}`;
}

/** All volumes of a copy, that of its state first. */
export function copyVolumeNames(copyID: string, volumes: readonly string[]): string[] {
  return [undefined, ...volumes].map((volume) => copyVolumeName(copyID, volume));
}

export function volumeNamesOf({ Volumes }: Pick<VolumeCopy, 'Volumes'>): string[] {
  return Volumes.map(({ Name }) => Name);
}

/** Whether it has data that was removed, replaced or left behind. Such copies are the trash's volumes. */
export const isOldCopy = ({ Purpose }: Pick<VolumeCopy, 'Purpose'>): boolean =>
  Purpose === 'moved' || Purpose === 'replaced' || Purpose === 'outdated';

/** Whether it is a volume as it was when it was removed, and not an earlier copy of one. */
export const isRemovedVolume = ({ Retired, HeirNodeID }: VolumeCopy): boolean => Boolean(Retired) && HeirNodeID === '';

/** Whether the volume has data that Shoal can neither rename nor copy, as with a plugin. In the trash it stays under its name. */
export const keepsItsName = ({ Driver, Options }: Pick<VolumeDescription, 'Driver' | 'Options'>): boolean =>
  Driver === 'local' ? Object.keys(Options).length > 0 && !Options.device : Driver !== '';

/** Of the containers that have `copierLabel`. */
export const copierNamePrefix = 'shoal-copier-';

/** Of the container that protects a node's volumes from pruning. */
export const protectionLabel = 'shoal.volume.protection';
/** On the empty volume that stores the generation of another. */
export const generationLabel = 'shoal.volume.generation';
