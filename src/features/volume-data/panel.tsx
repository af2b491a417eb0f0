import type { FeaturePanels } from '../../dashboard/feature-panels.js';
import { VolumesPage } from './panel/volumes-page.js';

export const volumeDataPanels: FeaturePanels = {
  pages: [{ name: 'volumes', title: 'Volumes', Component: VolumesPage }],
};
