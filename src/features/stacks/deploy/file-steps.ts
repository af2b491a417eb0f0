import { requireManager } from '../../../api/http/request-context.js';
import { retireVersion } from '../../../api/objects/file-versions.js';
import { propose } from '../../../api/objects/propose.js';
import { complete } from '../../../model/encoding/codec.js';
import { toJSON } from '../../../model/encoding/message-json.js';
import { codeOf, messageOf, ShoalError } from '../../../model/errors.js';
import { hasVersions } from '../../../model/service/stack-label.js';
import type { Config, ConfigSpec, DeployStep, OperationInit, Secret, SecretSpec } from '../../../model/types.js';
import { answerInner } from './inner-request.js';
import { fileChanges } from './object-changes.js';
import type { Rehearsal } from './rehearsal.js';

export interface WantedFile {
  kind: 'Secret' | 'Config';
  spec: SecretSpec | ConfigSpec;
  /** Of a rollback: the stored version that is to have the name again. */
  version?: Secret | Config;
}

/**
 * A secret or config is created, or updated. Changed content becomes a new version, which has the name from then on. Earlier versions that go with
 * that follow its step.
 */
export async function fileSteps(
  rehearsal: Rehearsal,
  file: WantedFile,
  existing: Secret | Config | undefined,
): Promise<DeployStep[]> {
  const { kind, spec } = file;
  const step = (fields: Partial<DeployStep>) => complete('DeployStep', { Kind: kind.toLowerCase(), ...fields });
  const removals: DeployStep[] = [];
  const stopWatching = requireManager(rehearsal.api).watch(({ changes }) => {
    for (const { id, before, after } of changes) {
      if (after === undefined) removals.push(step({ Name: (before as Secret).Spec!.Name, Action: 'remove', ID: id }));
    }
  });
  await (file.version ? restore : write)(rehearsal, file, existing).finally(stopWatching);
  const after = rehearsal.view.byName(kind, spec.Name)!;
  const Changes = existing ? fileChanges(kind, existing, after) : [];
  const Action = existing === undefined ? 'create' : Changes.length > 0 ? 'update' : 'none';
  return [step({ Name: spec.Name, Action, ID: after.ID, Changes }), ...removals];
}

async function write(rehearsal: Rehearsal, { kind, spec }: WantedFile, existing?: Secret | Config): Promise<void> {
  const [list, body] = [`${kind.toLowerCase()}s`, toJSON(`${kind}Spec`, spec)];
  const path = `/${list}/${existing ? `${existing.ID}/update` : 'create'}`;
  const query = { version: String(existing?.Version?.Index) };
  await answerInner(rehearsal, 'POST', path, { query, body }).catch((thrown) => {
    if (existing === undefined || hasVersions(existing) || codeOf(thrown) !== 'invalid-argument') throw thrown;
    const remedy = `The stack did not create it: use another name (name: under ${list})`; // others may use it
    throw new ShoalError('invalid-argument', `${messageOf(thrown)}\n${remedy}`);
  });
}

/** It keeps its ID, so that tasks which still have it stay. */
async function restore({ api, view }: Rehearsal, file: WantedFile, existing?: Secret | Config): Promise<void> {
  const { kind, spec, version } = file as Required<WantedFile>;
  const isReplaced = existing !== undefined && existing.ID !== version.ID && hasVersions(existing);
  const operations: OperationInit[] = [
    ...(isReplaced ? [retireVersion(view, kind, existing)] : []),
    { Action: 'update', ID: version.ID, ExpectedVersion: version.Version!.Index, [kind]: { ...version, Spec: spec } },
  ];
  await propose(api, requireManager(api), operations);
}
