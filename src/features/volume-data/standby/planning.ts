import type { Random } from '../../../model/random.js';
import type { Node, VolumeChange, VolumeCopy, VolumeWork } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import type { MovingGroup } from '../changes/group.js';
import type { StandbySettings } from './settings.js';

/** What one plan of the controller knows. */
export interface Planning {
  view: View;
  /** Milliseconds since 1970. */
  now: number;
  random: Random;
  /** Those that are under way. */
  changes: readonly VolumeChange[];
  standbys: readonly VolumeCopy[];
  keeps: readonly VolumeWork[];
  /** Whether so long has passed since a stored time, or that is in the future of this clock. If not, the controller wakes for it. */
  hasPassed(wait_ms: number, since: string): boolean;
  /** Whether every plan of this leader has asked this, for so long. If not, the controller wakes for it. */
  hasLasted(wait_ms: number, condition: string): boolean;
  /** Whether a node may be looked for now, for the group with this key. That is costly, and must see the copy that was ordered before. */
  maySearch(key: string): boolean;
  searched(key: string, outcome: 'found' | 'none'): void;
}

/** Volumes of a node that is up, which are copied together. */
export interface KeptGroup extends MovingGroup, StandbySettings {
  source: Node;
  standbys: readonly VolumeCopy[];
  keeps: readonly VolumeWork[];
}
