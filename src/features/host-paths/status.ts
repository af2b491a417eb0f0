import { type FeatureStatus, serviceProblem } from '../../manager/status/judgement.js';
import { dataDirectoriesOf, pinsHostPaths } from '../../manager/volumes/host-directories.js';
import { adoptCommand } from '../../model/defaults/versions.js';
import { nodesSatisfying } from '../../model/node/constraints.js';
import { abbreviatedList } from '../../model/node/node-names.js';
import { labelledDirectoriesOf } from '../../model/volume/directories.js';
import type {} from './problem-codes.js';

export const hostPathsStatus: FeatureStatus = {
  notices: (view) =>
    [...view.list('Service')].flatMap((service) => {
      const spec = service.Spec!;
      if (pinsHostPaths(view, spec.Name)) return [];
      const labelled = labelledDirectoriesOf(spec.Labels);
      const paths = dataDirectoriesOf(view, spec).flatMap(({ path }) => (labelled.includes(path) ? [] : path));
      if (paths.length === 0 || nodesSatisfying(view.list('Node'), spec.TaskTemplate).length < 2) return [];
      return serviceProblem('bind-mount-at-risk', service, {
        Severity: 'warning',
        Message: `${spec.Name} can start on another node without the data of its bind mount ${abbreviatedList(paths)}`,
        Remedy: 'With the newest defaults, tasks stay on the node that has their data:',
        Command: adoptCommand,
      });
    }),
};
