import { stackOf } from '../../model/service/stack-label.js';
import type { Service } from '../../model/types.js';
import { mountAt } from '../../model/volume/spec-mounts.js';
import { bindMountsIn, similarMount } from '../project-files/plan/known-paths.js';
import type { DataChange, DataLoss } from './data-change.js';

/** `docker stack deploy` sends `./data` as a path of its own checkout. For a new mount, nothing tells whether the stack's `./data` is meant. */
export function mistakenPaths({ before }: DataChange, service: Service): DataLoss[] {
  const { Name } = service.Spec!;
  const project = before.get('StackProject', stackOf(service));
  if (!project) return [];
  const former = before.byName('Service', Name)?.Spec;
  return bindMountsIn(service.Spec!).flatMap((mount): DataLoss | [] => {
    if (mount.Path || mountAt(former, mount.Target)) return [];
    const similar = similarMount(project, mount);
    if (!similar?.Source) return [];
    return {
      services: [Name],
      message: `service ${Name} mounts ${mount.Source}, which is not the stack's ${similar.Path} at ${project.Sources[similar.Path]}`,
      remedy: `deploy with shoal stack deploy, or mount ${project.Sources[similar.Path]}`,
    };
  });
}
