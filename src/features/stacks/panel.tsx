import { pageAddress } from '../../dashboard/data/route.js';
import { mayAct } from '../../dashboard/data/session.js';
import type { FeaturePanels } from '../../dashboard/feature-panels.js';
import { ComposeFile } from './panel/compose-file.js';
import { EditorPage } from './panel/editor.js';
import { History } from './panel/history.js';
import { StackLogPage } from './panel/logs.js';
import { deployingRole } from './panel/requests.js';
import './panel/stacks.css';

export const stackPanels: FeaturePanels = {
  StackAction: ({ stack }) => (
    <>
      {stack !== undefined && (
        <a class="button" href={pageAddress('stack-logs', stack)}>
          Logs
        </a>
      )}
      {mayAct(deployingRole) && (
        <a class="button" href={pageAddress('deploy', ...(stack === undefined ? [] : [stack]))}>
          {stack === undefined ? 'Deploy a stack' : 'Edit'}
        </a>
      )}
    </>
  ),
  Stack: ({ stack }) => (
    <>
      <History stack={stack} />
      <ComposeFile stack={stack} />
    </>
  ),
  pages: [
    { name: 'deploy', title: '', parent: 'stacks', Component: EditorPage },
    { name: 'stack-logs', title: '', parent: 'stacks', Component: StackLogPage },
  ],
};
