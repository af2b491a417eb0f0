export {};

declare module '../../model/status/problem-codes.js' {
  interface ProblemCodes {
    // Volumes: guide/volumes.md
    /**
     * A volume move failed in the last hour. The data is still on the source node.
     * @fix Fix the reported cause, and run `shoal volume move` again.
     */
    'volume-move-failed': 'problem';
    /**
     * A drained node still runs a task because its volumes could not be moved.
     * @fix Do not power the node off. Fix the cause and run `shoal node drain` again, or add `--keep-data` to stop the task.
     */
    'drain-unfinished': 'problem';
    /**
     * A node cannot set aside or remove an old copy of a volume.
     * @fix Fix the reported cause, such as a container that mounts the copy. The node retries automatically.
     */
    'volume-copy-stuck': 'problem';
    /**
     * A node cannot protect its volumes and copies from pruning.
     * @fix Fix the reported cause. Until then, do not prune volumes on that node.
     */
    'volumes-unprotected': 'problem';

    // Standby copies and failover: guide/failover.md
    /**
     * No node can store a standby copy.
     * @fix Fix the reported cause, add a node that could run the service, or lower `--volume-copies`.
     */
    'volume-copy-unplaced': 'problem';
    /**
     * The last update of a standby copy failed.
     * @fix Fix the reported cause if it persists. Shoal retries automatically.
     */
    'volume-copy-failing': 'problem';
    /**
     * A standby copy is older than two intervals plus the time that one update takes.
     * @fix Check the network and disks of both nodes, and the cluster's transfer rate limit.
     */
    'volume-copy-old': 'problem';
    /**
     * The files of a standby copy have disappeared from its node.
     * @fix Reattach the disk. Shoal creates a new copy automatically while the volume's node is up.
     */
    'volume-standby-missing': 'problem';
    /**
     * The promotion of a copy failed in the last hour, or the restore of a removed volume keeps failing.
     * @fix Fix the reported cause, and run `shoal volume promote` again, unless the original node is back with the current data. Shoal retries a restore from the trash by itself.
     */
    'volume-promotion-failed': 'problem';
    /**
     * An automatic failover promoted a standby copy in the last day. The message states the maximum data loss.
     * @fix If you need the lost writes, look for them in the outdated copy when the original node is back.
     */
    'volume-failed-over': 'problem';
    /**
     * A node still has old data of a service that has continued without that data.
     * @fix Keep the copy if no running node has the current data, or if the service started empty: it may be the only data left. Otherwise, save any
     * files that you need, then run `shoal trash empty ID`.
     */
    'volume-copy-outdated': 'problem';

    // Volume backups: guide/backup.md
    /**
     * The last volume backup failed, or a secret that it needs is missing or does not open the repository.
     * @fix Fix the reported cause, and run `shoal volume backup VOLUME`. For the cluster state, run `shoal swarm backup`.
     */
    'volume-backup-failed': 'problem';
    /**
     * The rotation of a backup password has stopped. Backups go on, and the old password may still work.
     * @fix Fix the reported cause, and run `shoal volume rotate-password`.
     */
    'backup-rotation-failed': 'problem';
    /**
     * The last backup of the cluster state lacks an image that only nodes have.
     * @fix Start a node that has the image, or deploy the service again. Then run `shoal swarm backup`.
     */
    'backup-lacks-images': 'problem';
    /**
     * A service has automatic failover, but a bind mount keeps it on its node.
     * @fix List the path in `shoal.volume.directories` or `shoal.volume.unpinned`, and give all services that write to it automatic failover.
     */
    'volume-failover-blocked': 'problem';
    /**
     * Two scheduled times and another 10 minutes have passed without a backup.
     * @fix Run `shoal volume backup VOLUME`. If a backup hangs, cancel it with `--cancel`.
     */
    'volume-backup-old': 'problem';
    /**
     * The last backup looks wrong, so old snapshots are no longer removed.
     * @fix Check the data. Restore the last good snapshot, or run `shoal volume backup --accept VOLUME` if the data is correct.
     */
    'volume-backup-suspect': 'problem';
    /**
     * Backups lack data of a service that you have not excluded, such as a directory of the system, or save its mounts at different moments.
     * @fix Include the data as the message suggests. Exclude it only if it needs no backup.
     */
    'volume-backup-missing': 'problem';
    /**
     * A directory repository is on the same disk as data that it backs up, so both would be lost together.
     * @fix Use a repository on S3, on SFTP or on another disk.
     */
    'backup-on-same-disk': 'problem';
    /**
     * A service lost its backup settings in the last 7 days. Its backup age metric remains for that long.
     * @fix Set the backup labels again. If the change was intended, set `shoal.volume.backup=off`.
     */
    'volume-backups-ended': 'problem';
    /**
     * The last backup is good, but older snapshots were not removed.
     * @fix Fix the reported cause, and back up again.
     */
    'volume-retention-failed': 'problem';
    /**
     * A test restore failed, so old snapshots are no longer removed.
     * @fix If the backup is unreadable, run `shoal volume check --read-all`. Otherwise, fix the cause and run `shoal volume verify` again.
     */
    'volume-verify-failed': 'problem';
    /**
     * A volume restore failed in the last hour.
     * @fix Fix the reported cause, and run `shoal volume restore` again.
     */
    'volume-restore-failed': 'problem';
    /**
     * A backup repository could not be checked.
     * @fix Fix the reported cause, and run `shoal volume check`.
     */
    'backup-check-failed': 'problem';
    /**
     * A backup repository is damaged.
     * @fix Run `shoal volume check --repair`. If damage remains, `--salvage` removes the affected snapshots and keeps their readable files.
     */
    'backup-repository-damaged': 'problem';

    // Disaster recovery: guide/disaster-recovery.md
    /**
     * A node with data is down, reinstalled or removed, or a volume has disappeared.
     * @fix Bring the node or disk back, which loses no data. Otherwise, promote a copy or restore a backup. In JSON, `Alternatives` lists the further
     * options.
     */
    'volume-lost': 'problem';
    /**
     * Restored managers are waiting for a node that may have newer data.
     * @fix Start the node. If it is lost or has no newer data, run `shoal node update --availability drain NODE`.
     */
    'volumes-unconfirmed': 'problem';
    /**
     * A copy may be newer than the data in use. Restored managers have found it, or it is a standby copy that was never reported as complete.
     * @fix Compare the two, then promote or discard the copy.
     */
    'volume-copy-found': 'problem';
    /**
     * A cluster restore is waiting for machines or data.
     * @fix Run `shoal swarm restore --resume` to see the progress and retry failed steps.
     */
    'recovery-unfinished': 'problem';
    /**
     * A cluster restore keeps a service stopped because its host directory has no backup, or was saved at another moment than its other data.
     * @fix Provide or check the data, or change the mount, then start the service with the suggested command.
     */
    'recovery-hold': 'problem';
    /**
     * This cluster is a restore rehearsal. It creates no backups and orders no certificates.
     * @fix When you have finished, run `shoal swarm leave --force` on each machine of the rehearsal.
     */
    rehearsal: 'problem';
  }
}
