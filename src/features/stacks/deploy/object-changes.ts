import { imagePinChanges, specChanges } from '../../../manager/dry-run/spec-changes.js';
import { complete } from '../../../model/encoding/codec.js';
import { compareAsJSON, normaliseServiceSpec } from '../../../model/service/comparable-spec.js';
import { restartConditionOf } from '../../../model/service/release-jobs.js';
import { networkAttachmentsOf } from '../../../model/service/service-networks.js';
import type { Config, NetworkAttachmentConfig, PreviewChange, Secret, Service } from '../../../model/types.js';
import type { View } from '../../../store/view.js';

// What an update has changed. Where that is nothing, it need not be made.

const newContent = { Before: '"earlier content"', After: '"new content"' };
/** What one client sends and another leaves out. */
const emptyValues: ReadonlySet<string> = new Set(['', '{}', '[]', 'null']);

export function fileChanges(
  kind: 'Secret' | 'Config',
  before: Secret | Config,
  after: Secret | Config,
): PreviewChange[] {
  const [was, is] = [before, after].map(({ Spec }) => complete(`${kind}Spec`, { ...Spec, Data: Buffer.alloc(0) }));
  return [
    ...(before.ID === after.ID ? [] : [{ Field: 'Data', ...newContent }]),
    ...specChanges(`${kind}Spec`, was!, is!),
  ];
}

/** `view` has the networks of both. */
export function serviceChanges(view: View, before: Service, after: Service): PreviewChange[] {
  const [was, is] = [before, after].map((service) => {
    const spec = shownSpec(view, service);
    // For a release, Docker's default is another setting than none.
    spec.TaskTemplate!.RestartPolicy!.Condition = restartConditionOf({ Spec: service.Spec, Release: before.Release });
    const { Order = '', FailureAction = '' } = service.Spec!.UpdateConfig ?? {};
    return before.Release && after.Release
      ? { ...spec, UpdateConfig: { ...spec.UpdateConfig!, Order, FailureAction } }
      : spec;
  });
  const changes = specChanges('ServiceSpec', was!, is!).filter(
    (change) => marksExternalVolume(change) || !(emptyValues.has(change.Before) && emptyValues.has(change.After)),
  );
  changes.push(...imagePinChanges(before.Spec, after.Spec));
  const earlierIDs = fileIDsOf(before);
  for (const [Field, id] of fileIDsOf(after)) {
    if ((earlierIDs.get(Field) ?? id) !== id) changes.push({ Field, ...newContent });
  }
  if (before.RegistryAuth !== after.RegistryAuth) {
    const [Before, After] = [before.RegistryAuth && '"earlier login"', after.RegistryAuth && '"new login"'];
    changes.push({ Field: 'RegistryAuth', Before, After });
  }
  // As in Docker, any update continues one that is paused.
  const { State: state = '' } = before.UpdateStatus ?? {};
  if (state.endsWith('paused')) changes.push({ Field: 'UpdateStatus.State', Before: `"${state}"`, After: '' });
  return changes;
}

/** Empty options are all that tells an external volume. */
function marksExternalVolume({ Field, After }: PreviewChange): boolean {
  return Field.endsWith('.VolumeOptions') && After === '{}';
}

/** With defaults, in one order and spelling, and with names for IDs: those of objects that a dry run creates mean nothing. */
export function shownSpec(view: View, { Spec }: Pick<Service, 'Spec'>) {
  const spec = normaliseServiceSpec(Spec!);
  const container = spec.TaskTemplate!.ContainerSpec;
  for (const attachment of networkAttachmentsOf(spec) as NetworkAttachmentConfig[]) {
    attachment.Target = view.get('Network', attachment.Target)?.Spec?.Name ?? attachment.Target;
  }
  if (!container) return spec;
  for (const { VolumeOptions: options } of container.Mounts) {
    const driver = options?.DriverConfig;
    if (options && driver?.Name === '' && Object.keys(driver.Options).length === 0) options.DriverConfig = null;
  }
  container.Secrets = container.Secrets.map((one) => ({ ...one, SecretID: '' })).sort(compareAsJSON);
  container.Configs = container.Configs.map((one) => ({ ...one, ConfigID: '' })).sort(compareAsJSON);
  return spec;
}

/** By the field that names the secret or config. */
function fileIDsOf({ Spec }: Service): Map<string, string> {
  const { Secrets = [], Configs = [] } = Spec?.TaskTemplate?.ContainerSpec ?? {};
  const field = (list: string, name: string) => `TaskTemplate.ContainerSpec.${list}[${JSON.stringify(name)}]`;
  return new Map([
    ...Secrets.map(({ SecretName, SecretID }) => [field('Secrets', SecretName), SecretID] as const),
    ...Configs.map(({ ConfigName, ConfigID }) => [field('Configs', ConfigName), ConfigID] as const),
  ]);
}
