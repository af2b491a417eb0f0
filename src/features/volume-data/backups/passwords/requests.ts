import { JSONBody, readJSON } from '../../../../api/http/request-body.js';
import type { Api, RequestContext } from '../../../../api/http/request-context.js';
import { requireManager } from '../../../../api/http/request-context.js';
import { sendJSON } from '../../../../api/http/response.js';
import { propose } from '../../../../api/objects/propose.js';
import { resolveReference } from '../../../../api/objects/resolve-reference.js';
import { retryOnConflict, updateIfUnchanged } from '../../../../manager/replicated-store/optimistic-updates.js';
import { complete } from '../../../../model/encoding/codec.js';
import { ShoalError } from '../../../../model/errors.js';
import { isRehearsal } from '../../../../model/recovery.js';
import type { PasswordRotation, Secret } from '../../../../model/types.js';
import type { View } from '../../../../store/view.js';
import { passphraseOf } from '../state-snapshots.js';
import { currentRepositoryOf } from '../verification/wanted-checks.js';
import {
  findMountingService,
  hasPassword,
  isRotated,
  linkedSecrets,
  rotatedRepositories,
  rotationID,
} from './rotation.js';
import { secretsAdvice } from './secrets-test.js';
import { describeRotation } from './status.js';

const password_bytes_max = 4_096;

/** Without `Secret`, or with the same password as before, it continues the rotation that has begun. */
export async function rotatePassword(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const body = new JSONBody((await readJSON(api, context)) ?? {});
  await retryOnConflict(async () => {
    const view = await manager.read();
    if (isRehearsal(view.cluster())) throw new ShoalError('failed-precondition', 'a rehearsal changes no repository');
    const wanted = body.string('Secret')
      ? rotationTo(
          view,
          resolveReference(view, 'Secret', body.string('Secret')),
          Buffer.from(body.string('Password'), 'base64'),
        )
      : lastRotation(view);
    const rotation = wanted.Error ? { ...wanted, Error: '', Target: '' } : wanted;
    await propose(
      api,
      manager,
      rotation.Version
        ? [updateIfUnchanged('PasswordRotation', rotation)]
        : [{ Action: 'create', PasswordRotation: rotation }],
    );
    sendJSON(context, 200, describeRotation(view, rotation));
  });
}

export async function inspectRotation(api: Api, context: RequestContext): Promise<void> {
  const view = await requireManager(api).read();
  sendJSON(context, 200, describeRotation(view, lastRotation(view)));
}

function lastRotation(view: View): PasswordRotation {
  const rotation = view.get('PasswordRotation', rotationID);
  if (rotation) return rotation;
  throw new ShoalError('not-found', 'no rotation has begun: give the secret, and a file with the new password');
}

function rotationTo(view: View, secret: Secret, password: Buffer): PasswordRotation {
  if (passphraseOf(password) === '' || password.length > password_bytes_max)
    throw new ShoalError(
      'invalid-argument',
      `the new password must have 1 to ${password_bytes_max} bytes, not only white space`,
    );
  const last = view.get('PasswordRotation', rotationID);
  const isRepeated = last?.SwitchedAt ? hasPassword(secret, password) : last && password.equals(last.OtherPassword);
  if (isRepeated && last?.SecretIDs.includes(secret.ID)) return last;
  // One that has stopped can be replaced at any step, as the secrets always open their repositories.
  if (last && !isRotated(last) && !last.Error)
    throw new ShoalError('conflict', 'another rotation has begun; finish it first with "shoal volume rotate-password"');
  const refusal = (why: string) => new ShoalError('failed-precondition', `cannot rotate ${secret.Spec?.Name}: ${why}`);
  const undo = undoOfSecretChange(view, secret);
  if (undo)
    throw refusal(
      `backups were given another secret, which does not open their repository. Go back with "${undo}", and then rotate the previous secret`,
    );
  if (hasPassword(secret, password)) throw refusal('it has this password already');
  const SecretIDs = linkedSecrets(view, secret);
  if (rotatedRepositories(view, { SecretIDs }).length === 0)
    throw refusal('it is the backup password of neither the cluster nor a service');
  const user = findMountingService(view, SecretIDs);
  if (user) throw refusal(`the service ${user.Spec?.Name} mounts the password; give it a secret of its own first`);
  return complete('PasswordRotation', {
    ID: rotationID,
    Version: last?.Version ?? null,
    SecretIDs,
    OtherPassword: password,
    Abandoned: last?.Error ? locationsWithSpareKey(view, last) : [],
  });
}

/** Where the password that the secrets do not have may still be valid. */
function locationsWithSpareKey(view: View, stopped: PasswordRotation): string[] {
  const { SwitchedAt, Done, Target, Abandoned } = stopped;
  const left = rotatedRepositories(view, stopped).filter(({ key }) =>
    SwitchedAt ? !Done.includes(key) : [...Done, Target].includes(key),
  );
  return [...new Set([...Abandoned, ...left.map(({ Repository }) => Repository.Location)])];
}

/** The command that undoes a failed change of labels from or to this password. */
function undoOfSecretChange(view: View, { ID }: Secret): string | undefined {
  const record = [...view.list('VolumeBackup')].find((one) => {
    const [before, now] = [
      one.LastGood?.Repository?.PasswordSecretID,
      currentRepositoryOf(view, one)?.PasswordSecretID,
    ];
    return one.SecretsTest?.Error && before !== now && [before, now].includes(ID);
  });
  return record && secretsAdvice(view, record).Command;
}
