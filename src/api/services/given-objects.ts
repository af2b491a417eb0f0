import { credentialUsesOf } from '../../manager/access/cluster-credentials.js';
import { awaitsApproval, rightsForService } from '../../manager/access/required-rights.js';
import { matchesStack } from '../../model/access/roles.js';
import { complete } from '../../model/encoding/codec.js';
import { networkAttachmentsOf } from '../../model/service/service-networks.js';
import { stackOf } from '../../model/service/stack-label.js';
import type { GivenObjects, OperationInit, ServiceSpec } from '../../model/types.js';
import { hasTemplate } from '../../model/validate/check.js';
import { isNamedVolume } from '../../model/volume/storage.js';
import type { View } from '../../store/view.js';
import type { Caller } from '../access/caller.js';

// An admin gives an object to a stack by adding it to one of the stack's services, and takes it back by removing it. Views are the whole state.

/** The IDs of the secrets, configs and networks that these stacks may use, whoever owns them. */
export function givenIDsOf(view: View, stacks: string): ReadonlySet<string> {
  const services = stacks === '' ? [] : [...view.list('Service')].filter((one) => matchesStack(stacks, stackOf(one)));
  return new Set(services.flatMap(({ Spec, Given }) => [...objectsOf(Spec).IDs, ...(Given?.IDs ?? [])]));
}

/** A service's stored spec, also with the volumes that an admin gave it and its stack's token has removed. */
export function withGivenVolumes(view: View, stored: ServiceSpec | null | undefined): typeof stored {
  const given = stored && view.byName('Service', stored.Name)?.Given;
  if (!given) return stored;
  const spec = complete('ServiceSpec', stored);
  spec.TaskTemplate?.ContainerSpec?.Mounts.push(...given.Mounts);
  return spec;
}

/**
 * Records what an admin last left in a service, so that a token can undo its own removals, but not the admin's. While the service awaits approval,
 * that may also include what a token has added.
 */
export function withGivenRecord(operation: OperationInit, caller: Caller, view: View): OperationInit {
  const { Service } = operation;
  if (!Service) return operation;
  const before = view.get('Service', operation.ID || Service.ID || '');
  const IsAuthorized = caller.role === 'admin' || !before || !awaitsApproval(before);
  const { Given: _, ...written } = { ...Service, IsAuthorized };
  if (caller.role === 'admin') return { ...operation, Service: written };
  const spec = before?.Spec ?? null;
  const Given = {
    ...(before?.Given ?? { ...objectsOf(spec), Privileges: spec ? privilegesOf(view, spec) : [] }),
    // An operator of all stacks gives and takes objects as an admin does.
    ...(caller.stack === '' && objectsOf(complete('Service', Service).Spec)),
  };
  return { ...operation, Service: { ...written, Given } };
}

const privilegesOf = (view: View, Spec: ServiceSpec) => [
  ...rightsForService(view, stackOf({ Spec }), Spec).privileges,
  ...credentialUsesOf(view, Spec),
];

function objectsOf(spec: ServiceSpec | null): Pick<GivenObjects, 'IDs' | 'Mounts'> {
  const { Secrets = [], Configs = [], Mounts = [] } = spec?.TaskTemplate?.ContainerSpec ?? {};
  return {
    IDs: [
      ...Secrets.map(({ SecretID }) => SecretID),
      ...Configs.map(({ ConfigID }) => ConfigID),
      ...networkAttachmentsOf(spec).map(({ Target }) => Target),
    ],
    // With other labels, a template could name another volume.
    Mounts: Mounts.filter((mount) => isNamedVolume(mount) && !hasTemplate(JSON.stringify(mount))),
  };
}
