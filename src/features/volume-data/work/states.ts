import type { VolumeWorkStatus } from '../../../model/types.js';

export const hasWorkEnded = (status: VolumeWorkStatus | null | undefined): boolean =>
  status?.State === 'done' || status?.State === 'failed';
