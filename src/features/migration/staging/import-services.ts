import { isDeepStrictEqual } from 'node:util';
import type { Api } from '../../../api/http/request-context.js';
import { applyNetworkOptions } from '../../../api/services/network-options.js';
import { resolveSpecReferences } from '../../../api/services/spec-references.js';
import { withStackDefaults } from '../../../api/services/stack-defaults.js';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { createdService, updatedService, validateSpecAndTemplates } from '../../../manager/services/write-service.js';
import { toJSON } from '../../../model/encoding/message-json.js';
import { ShoalError } from '../../../model/errors.js';
import { newID } from '../../../model/ids.js';
import { comparableTaskSpec } from '../../../model/service/comparable-spec.js';
import { importHoldConstraint } from '../../../model/service/import-hold.js';
import { withEffectiveDefaults, withStoredDefaults } from '../../../model/service/spec-defaults.js';
import type { ImportedService, ServiceSpec } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { created, kept, type StagedCluster } from './staged-cluster.js';
import type { UsedAddresses } from './used-addresses.js';

export function importService(
  api: Api,
  staged: StagedCluster,
  { Spec, VirtualIPs, Ports, RegistryAuth, HasRun, CronjobTimezone }: ImportedService,
  mustHold: boolean,
  used: UsedAddresses,
): void {
  const { store } = staged;
  staged.stage('service', Spec?.Name ?? '', () => {
    const spec = withStoredDefaults(withStackDefaults(withFileIDs(store, Spec!)));
    validateSpecAndTemplates(spec);
    const existing = store.byName('Service', spec.Name);
    const ID = existing?.ID ?? newID(api.random);
    const isHeld = existing === undefined ? mustHold : isHeldBack(existing.Spec);
    const checks = resolveSpecReferences(store, spec);
    applyNetworkOptions(store, spec, ID);
    const ofCronjob = { CronjobTimezone, ImportedRun: HasRun ? spec.TaskTemplate?.ForceUpdate : undefined };
    if (existing !== undefined) {
      if (isDeepStrictEqual(comparable(existing.Spec!), comparable(spec))) return kept;
      return staged.resolveDifference('its specification differs', () => {
        const given = isHeld ? heldBack(spec) : spec;
        const service = updatedService({ view: store, now: api.clock.now(), before: existing, given });
        const updated = { ...service, ...ofCronjob, ...(RegistryAuth && { RegistryAuth }) };
        staged.apply([updateIfUnchanged('Service', updated), ...checks]);
      });
    }
    const addresses = VirtualIPs.flatMap(({ NetworkID: name, Addr }) => {
      const network = store.byName('Network', name);
      return network === undefined || !used.isFree(network, Addr) ? [] : [{ NetworkID: network.ID, Addr }];
    });
    const service = {
      ID,
      Spec: isHeld ? heldBack(spec) : spec,
      Endpoint: { Ports, VirtualIPs: addresses },
      RegistryAuth,
      ...ofCronjob,
    };
    staged.apply([
      { Action: 'create', ID, Service: createdService(service, { view: store, now: api.clock.now() }) },
      ...checks,
    ]);
    used.add(addresses);
    return created;
  });
}

/** With the ids that secrets and configs of these names have here. */
function withFileIDs(view: View, spec: ServiceSpec): ServiceSpec {
  const container = spec.TaskTemplate?.ContainerSpec;
  if (!container) throw new ShoalError('invalid-argument', 'TaskTemplate.ContainerSpec: must be given');
  const Secrets = container.Secrets.map((one) => ({
    ...one,
    SecretID: view.byName('Secret', one.SecretName)?.ID ?? '',
  }));
  const Configs = container.Configs.map((one) => ({
    ...one,
    ConfigID: view.byName('Config', one.ConfigName)?.ID ?? '',
  }));
  return { ...spec, TaskTemplate: { ...spec.TaskTemplate!, ContainerSpec: { ...container, Secrets, Configs } } };
}

const constraintsOf = (spec: ServiceSpec | null) => spec?.TaskTemplate?.Placement?.Constraints ?? [];
const isHeldBack = (spec: ServiceSpec | null): boolean => constraintsOf(spec).includes(importHoldConstraint);

function withConstraints(spec: ServiceSpec, Constraints: string[]): ServiceSpec {
  const Placement = { Preferences: [], MaxReplicas: 0, Platforms: [], ...spec.TaskTemplate?.Placement, Constraints };
  return { ...spec, TaskTemplate: { ...spec.TaskTemplate!, Placement } };
}

const heldBack = (spec: ServiceSpec) => withConstraints(spec, [...constraintsOf(spec), importHoldConstraint]);

/** Whether it is held back is the owner's business here, and does not count. */
function comparable(spec: ServiceSpec): unknown {
  const released = withConstraints(
    spec,
    constraintsOf(spec).filter((one) => one !== importHoldConstraint),
  );
  const { TaskTemplate: _, ...rest } = toJSON('ServiceSpec', withEffectiveDefaults(released));
  return { rest, task: comparableTaskSpec(released.TaskTemplate!) };
}
