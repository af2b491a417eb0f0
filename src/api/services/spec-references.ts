import { findNetwork } from '../../manager/services/find-network.js';
import { complete } from '../../model/encoding/codec.js';
import { ShoalError } from '../../model/errors.js';
import { engineNetworks } from '../../model/network/engine-networks.js';
import type { OperationInit, ServiceSpec } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { getJSON } from '../engine/engine-request.js';
import { patience_ms } from '../engine/engine-watch.js';
import type { Api } from '../http/request-context.js';

/** Other names no engine gives a network, and in a path they may mean something else. */
const isPlainName = /^\w[\w.-]*$/;

/**
 * Throws `forbidden` with Docker's message if the spec names a network that exists only on this node's engine: services need networks that all nodes
 * can use.
 */
export async function rejectLocalNetworks(api: Api, view: View, spec: ServiceSpec): Promise<void> {
  for (const { Target } of attachmentsOf(spec)) {
    if (engineNetworks.has(Target) || findNetwork(view, Target) !== undefined || !isPlainName.test(Target)) continue;
    const { keepAlive, watch } = api.engines.local;
    const asked = getJSON(keepAlive, `/networks/${encodeURIComponent(Target)}`);
    const answer = await watch.waitFor(asked, patience_ms.partial).catch(() => undefined);
    if (answer?.response.statusCode !== 200) continue;
    throw new ShoalError(
      'forbidden',
      `The network ${Target} cannot be used with services. Only networks scoped to the swarm can be used, such as those created with the overlay driver.`,
    );
  }
}

function attachmentsOf(spec: ServiceSpec) {
  return [...(spec.TaskTemplate?.Networks ?? []), ...spec.Networks];
}

/** A copy that can be compared with a stored spec. Unknown networks keep their names. */
export function withNetworkIDs(view: View, given: ServiceSpec): ServiceSpec {
  const spec = complete('ServiceSpec', given);
  for (const one of attachmentsOf(spec)) one.Target = findNetwork(view, one.Target)?.ID ?? one.Target;
  return spec;
}

/**
 * Checks that the secrets, configs and networks of a spec exist, and replaces network names by ids (in `spec`). Add the returned operations to the
 * transaction: they make it fail if a secret or config is removed in the meantime.
 */
export function resolveSpecReferences(view: View, spec: ServiceSpec): OperationInit[] {
  const container = spec.TaskTemplate?.ContainerSpec;
  const checks: OperationInit[] = [];
  const check = (kind: 'Secret' | 'Config', references: readonly { id: string; name: string }[]) => {
    const missing = references.filter(({ id }) => view.get(kind, id) === undefined);
    if (missing.length > 0) {
      const word = `${kind.toLowerCase()}${missing.length > 1 ? 's' : ''}`;
      throw new ShoalError('invalid-argument', `${word} not found: ${missing.map(({ name }) => name).join(', ')}`);
    }
    for (const { id } of references) checks.push({ Action: 'check', Kind: kind, ID: id });
  };
  check(
    'Secret',
    (container?.Secrets ?? []).map((one) => ({ id: one.SecretID, name: one.SecretName })),
  );
  check(
    'Config',
    (container?.Configs ?? []).map((one) => ({ id: one.ConfigID, name: one.ConfigName })),
  );
  for (const attachment of attachmentsOf(spec)) {
    const network = findNetwork(view, attachment.Target);
    if (network !== undefined) attachment.Target = network.ID;
    else if (!engineNetworks.has(attachment.Target)) {
      throw new ShoalError('not-found', `network ${attachment.Target} not found`);
    }
  }
  return checks;
}
