import { pageAddress } from '../../dashboard/data/route.js';
import type { FeaturePanels } from '../../dashboard/feature-panels.js';
import { GitPage } from './panel/git-page.js';
import { GitSection } from './panel/git-section.js';

export const gitPanels: FeaturePanels = {
  StackAction: ({ stack }) =>
    stack === undefined ? (
      <a class="button" href={pageAddress('git')}>
        Deploy from git
      </a>
    ) : null,
  Stack: GitSection,
  pages: [{ name: 'git', title: '', parent: 'stacks', Component: GitPage }],
};
