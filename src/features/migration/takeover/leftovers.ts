import { defaultHost } from '../../../cli/base/client/host-address.js';
import type { CommandContext } from '../../../cli/base/context.js';
import type { TakeoverSurvey } from '../../../model/api-types.js';
import { quoteShellWord } from '../../../model/shell-words.js';
import { mountsIn } from '../../../model/volume/spec-mounts.js';
import type { Clusters, MoveGroup } from './groups.js';
import { type Side, sideNames } from './record.js';

// What does not move with a service. A sentence for each, with what to do.

export const readSurvey = ({ client }: CommandContext): Promise<TakeoverSurvey> => client.get('/shoal/import/survey');

/** The containers that would stay behind on the networks of `from`. */
export function standaloneProblems(
  { docker }: Clusters,
  { Containers = [] }: TakeoverSurvey,
  pairs: MoveGroup,
  from: Side,
): string[] {
  const ids = pairs.flatMap(({ networkIDs }) => networkIDs);
  const moving = docker.networks.filter(({ Id = '' }) => ids.includes(Id)).map(({ Name }) => Name);
  const clients = { docker: 'docker', shoal: `docker -H ${defaultHost}` };
  const to = from === 'docker' ? 'shoal' : 'docker';
  return Containers.filter(
    ({ Network, IsOnShoal = false }) => moving.includes(Network) && IsOnShoal === (from === 'shoal'),
  ).map(
    ({ Name, Hostname, Network }) =>
      `container ${Name} on ${Hostname}: it would no longer reach the services on ${Network} once they run in ${sideNames[to]}. ` +
      `On that node, run "${clients[from]} network disconnect ${Network} ${Name}" before this command, and "${clients[to]} network connect ${Network} ${Name}" after it`,
  );
}

/** Docker Swarm deletes an anonymous volume with its task, unless the service mounts it by name. */
export function dataLeftBehind({ AnonymousVolumes = [] }: TakeoverSurvey, pairs: MoveGroup): string[] {
  return AnonymousVolumes.flatMap(({ Name, Hostname, ServiceName, Target }) => {
    const pair = pairs.find(({ name }) => name === ServiceName);
    if (
      !pair ||
      pair.method === 'job' ||
      pair.method === 'cronjob' ||
      mountsIn(pair.docker.spec).some(({ Source }) => Source === Name)
    )
      return [];
    const remedy =
      pair.docker.spec.Mode?.Replicated?.Replicas === 1
        ? `: docker service update --update-order stop-first --constraint-add node.hostname==${Hostname} --mount-add ${quoteShellWord(`source=${Name},target=${Target}`)} ${ServiceName}`
        : ', copy it to a named volume, and mount that';
    return `service ${ServiceName}: its anonymous volume at ${Target} on ${Hostname} would be deleted. To keep it${remedy}`;
  });
}
