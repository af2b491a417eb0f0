import { complete } from '../../model/encoding/codec.js';
import { codeOf } from '../../model/errors.js';
import { newID } from '../../model/ids.js';
import type { Random } from '../../model/random.js';
import { versionOfLabel } from '../../model/service/stack-label.js';
import type { Config, ConfigSpec, OperationInit, Secret, SecretSpec } from '../../model/types.js';
import { restorableSpecs } from '../../store/restorable-specs.js';
import { type View, wholeView } from '../../store/view.js';
import type { ManagerBackend } from '../backend.js';
import type { Api } from '../http/request-context.js';
import { propose } from './propose.js';

// The content of a secret or config never changes. When a stack brings new content under the same name, the present one is renamed to NAME.1, NAME.2 …, and a
// new one gets the name. So `stack deploy` of any client finds the new one by its name and updates the services, and a rollback finds the old one by its ID.

type Kind = 'Secret' | 'Config';
type StoredFile = Secret | Config;

const nameLength_max = 64;

const versionNumber = ({ Spec }: StoredFile): number => Number(/\.(\d+)$/.exec(Spec?.Name ?? '')?.[1] ?? 0);

function earlierVersions(view: View, kind: Kind, name: string): StoredFile[] {
  const all: StoredFile[] = [...view.list(kind)];
  return all.filter(({ Spec }) => Spec?.Labels[versionOfLabel] === name);
}

/** Gives the present version another name, and creates the one with the new content. */
export function newVersion(
  view: View,
  random: Random,
  kind: Kind,
  file: StoredFile,
  spec: SecretSpec | ConfigSpec,
): OperationInit[] {
  const ID = newID(random);
  return [retireVersion(view, kind, file), { Action: 'create', ID, [kind]: { ID, Spec: spec } }];
}

/** Makes the present version an earlier one, which frees its name. */
export function retireVersion(view: View, kind: Kind, file: StoredFile): OperationInit {
  const name = file.Spec?.Name ?? '';
  const suffix = `.${Math.max(0, ...earlierVersions(wholeView(view), kind, name).map(versionNumber)) + 1}`;
  const Name = `${name.slice(0, nameLength_max - suffix.length)}${suffix}`;
  const Labels = { ...file.Spec?.Labels, [versionOfLabel]: name };
  const earlier = complete(kind, { ...file, Spec: { ...file.Spec, Name, Labels } });
  return { Action: 'update', ID: file.ID, ExpectedVersion: file.Version?.Index ?? 0, [kind]: earlier };
}

/** Removes earlier versions that no service uses, nor would use after a rollback of it or of its stack. */
export async function removeUnusedVersions(api: Api, manager: ManagerBackend, kind: Kind, name: string): Promise<void> {
  const view = await manager.read();
  const used = new Set<string>();
  for (const spec of restorableSpecs(wholeView(view))) {
    const { Secrets = [], Configs = [] } = spec.TaskTemplate?.ContainerSpec ?? {};
    for (const { SecretID } of Secrets) used.add(SecretID);
    for (const { ConfigID } of Configs) used.add(ConfigID);
  }
  for (const { Content } of view.list('Deployment')) for (const { ID } of Content?.[`${kind}s`] ?? []) used.add(ID);
  for (const { ID } of earlierVersions(view, kind, name)) {
    if (used.has(ID)) continue;
    // A service may have begun to use it, or another deployment removed it: then it is not ours to remove.
    await propose(api, manager, [{ Action: 'remove', Kind: kind, ID }]).catch((thrown: unknown) => {
      if (!['invalid-argument', 'not-found'].includes(codeOf(thrown))) throw thrown;
    });
  }
}
