import { Readable } from 'node:stream';
import { openBackup } from '../../../manager/backup/open-backup.js';
import { codeOf, messageOf, ShoalError } from '../../../model/errors.js';
import type { BackupAccess, BackupSnapshot } from '../../../model/types.js';
import { isClusterState, passphraseOf, stateName } from '../backups/state-snapshots.js';
import { snapshotTitle } from '../backups/suspect-snapshots.js';
import type { BackupMachine, RepositoryUse } from '../machine/backup-machine.js';

/** Reads repositories for one request, on a machine that is in no cluster yet. It writes nothing, not even a lock. */
export class RepositoryReader {
  readonly #lists = new Map<string, Promise<BackupSnapshot[]>>();

  constructor(
    private readonly machine: Pick<BackupMachine, 'list' | 'readDump'>,
    private readonly request: Pick<RepositoryUse, 'workID' | 'signal'>,
  ) {}

  list(location: string, access: BackupAccess): Promise<BackupSnapshot[]> {
    const key = `${location} ${passphraseOf(access.Password)}`;
    return this.#lists.getOrInsertComputed(key, () => this.machine.list(this.use(location, access)));
  }

  /** The newest cluster state, or the one whose snapshot ID begins with `id`. */
  async openState(location: string, access: BackupAccess, id: string) {
    const all = (await this.list(location, access)).filter(isClusterState);
    const states = all.filter(({ ID }) => ID.startsWith(id));
    const newest = [...new Map(states.map((one) => [id === '' ? one.Series : one.ID, one])).values()];
    const [snapshot] = newest;
    if (snapshot === undefined) {
      const advice = id
        ? 'leave out --snapshot for the newest'
        : 'only the cluster setting --backup saves it there. Restore the state from a file or deploy your stacks again, and then see "shoal volume restore --help"';
      throw new ShoalError('not-found', `${location} has no snapshot ${id && `${id} `}of a cluster state; ${advice}`);
    }
    if (newest.length > 1) {
      const lines = newest.map((one) => `\n  ${snapshotTitle(one)}  cluster ${one.Series.split('@').at(-1)}`);
      throw new ShoalError(
        'invalid-argument',
        `${location} has several cluster states; choose one with --snapshot:${lines.join('')}`,
      );
    }
    try {
      const file = await this.machine.readDump(this.use(location, access), snapshot.ID, stateName);
      const passphrase = passphraseOf(access.Passphrase.length > 0 ? access.Passphrase : access.Password);
      const { store, notes } = await openBackup(Readable.from([file]), passphrase);
      return { snapshot, store, notes };
    } catch (cause) {
      const lacksPassphrase = codeOf(cause) === 'invalid-argument' && access.Passphrase.length === 0;
      const lines = [
        lacksPassphrase
          ? 'no passphrase was given, and the password does not decrypt the cluster state'
          : messageOf(cause),
      ];
      if (codeOf(cause) === 'invalid-argument')
        lines.push(
          '--passphrase-file needs the secret of --backup-passphrase, or the password if the cluster had none',
          'for a state from before a rotation, that is the old password',
        );
      const older = all.slice(0, all.indexOf(snapshot)).slice(-5).reverse().map(snapshotTitle);
      if (older.length > 0) lines.push(`older states for --snapshot: ${older.join(', ')}`);
      throw new ShoalError('failed-precondition', lines.join('; '), { cause });
    }
  }

  use(location: string, access: BackupAccess): RepositoryUse {
    return {
      ...this.request,
      location,
      access: { ...access, IsReadOnly: true },
      rate: 0,
      onProgress() {},
      onLockedOut() {},
    };
  }
}
