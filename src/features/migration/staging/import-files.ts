import { isDeepStrictEqual } from 'node:util';
import type { Api } from '../../../api/http/request-context.js';
import { newVersion } from '../../../api/objects/file-versions.js';
import { complete } from '../../../model/encoding/codec.js';
import { newID } from '../../../model/ids.js';
import type { Config, ConfigSpec, Secret, SecretSpec } from '../../../model/types.js';
import { validateConfigSpec, validateSecretSpec } from '../../../model/validate/secrets-and-configs.js';
import { created, kept, type StagedCluster } from './staged-cluster.js';

/** `hasContent`: false in a dry run, which does without the values of secrets. */
export function importFile(
  api: Api,
  staged: StagedCluster,
  kind: 'Secret' | 'Config',
  given: SecretSpec | ConfigSpec,
  hasContent = true,
): void {
  staged.stage(kind.toLowerCase(), given.Name, () => {
    const spec = hasContent ? given : { ...given, Data: Buffer.from('-') };
    if (kind === 'Secret') validateSecretSpec(spec as SecretSpec);
    else validateConfigSpec(spec);
    const existing: Secret | Config | undefined = staged.store.byName(kind, spec.Name);
    if (existing === undefined) {
      const ID = newID(api.random);
      staged.apply([{ Action: 'create', ID, [kind]: { ID, Spec: spec } }]);
      return created;
    }
    const { Data, Labels } = existing.Spec!;
    if (hasContent && !Buffer.from(Data as Uint8Array).equals(Buffer.from(spec.Data as Uint8Array))) {
      // What uses the former content goes on with it, under another name.
      return staged.resolveDifference('its content differs', () =>
        staged.apply(newVersion(staged.store, api.random, kind, existing, spec)),
      );
    }
    if (isDeepStrictEqual({ ...Labels }, { ...spec.Labels })) return kept;
    return staged.resolveDifference('its labels differ', () => {
      const changed = complete(kind, { ...existing, Spec: { ...existing.Spec, Labels: spec.Labels } });
      staged.apply([{ Action: 'update', ID: existing.ID, [kind]: changed }]);
    });
  });
}
