import { type Api, type RequestContext, requireManager } from '../../api/http/request-context.js';
import { sendJSON } from '../../api/http/response.js';
import { complete } from '../../model/encoding/codec.js';
import { toJSON } from '../../model/encoding/message-json.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import { isGeneratedName } from '../../model/volume/storage.js';
import { labelNames } from '../../worker/container/labels.js';
import { networkLabel } from '../../worker/networks/network-labels.js';
import { readInventories } from './node-engines.js';

/** A Swarm manager knows neither the names of other nodes' containers nor the volumes of images, but this cluster reaches all engines. */
export async function sendSurvey(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const { inventories, errors: Errors } = await readInventories(manager);
  const view = await manager.read();
  const survey = complete('TakeoverSurvey', {
    Errors,
    // Clients of the previous release only warn without these.
    StopsForData: true,
    StopsForContainers: true,
  });
  for (const { node, containers, networks } of inventories) {
    const Hostname = nodeDisplayName(node);
    for (const container of containers.filter(({ phase }) => phase === 'running')) {
      const ServiceName = container.labels[labelNames.serviceName];
      if (ServiceName !== undefined) {
        const anonymous = container.mounts.filter(({ source, isReadOnly }) => isGeneratedName(source) && !isReadOnly);
        survey.AnonymousVolumes.push(
          ...anonymous.map(({ source, target }) => ({ Name: source, Hostname, ServiceName, Target: target })),
        );
        continue;
      }
      for (const { Name, Driver, Labels } of networks.filter(({ Id }) =>
        container.networks.some(({ id }) => id === Id),
      )) {
        const own = view.get('Network', Labels?.[networkLabel] ?? '')?.Spec?.Name;
        if (own !== undefined || Driver === 'overlay')
          survey.Containers.push({
            Name: container.name,
            Hostname,
            Network: own ?? Name,
            IsOnShoal: own !== undefined,
          });
      }
    }
  }
  sendJSON(context, 200, toJSON('TakeoverSurvey', survey));
}
