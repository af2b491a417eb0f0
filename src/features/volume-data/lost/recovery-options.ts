import { backupsOfVolume, copiesOfVolume } from '../../../manager/volumes/lost-data.js';
import { rejoinedNodes } from '../../../manager/volumes/rejoined-nodes.js';
import { isLostWriter, powerOffCommand } from '../../../manager/volumes/sole-writer.js';
import { copiesToContinueFrom, isCopyReported } from '../../../manager/volumes/standby.js';
import { isSchedulable } from '../../../model/node/availability.js';
import { unmetConstraints } from '../../../model/node/constraints.js';
import { nodeDisplayName, nodeReference } from '../../../model/node/node-names.js';
import { stackOf } from '../../../model/service/stack-label.js';
import { quoteShellWord } from '../../../model/shell-words.js';
import { compareCodeUnits, joinedNames } from '../../../model/text.js';
import type { BackupRepository, Node, Service, Task, VolumeBackup, VolumeCopy } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import { shortTime } from '../../../model/wording.js';
import type { View } from '../../../store/view.js';
import { backupLabels, isFolder } from '../backups/labels.js';
import { isComplete } from '../standby/standby-objects.js';
import type { LostGroup } from './lost-groups.js';
import { unconfirmedWriters } from './lost-source.js';
import { pathRestoreCommand, strandedDirectories, unpinCommand } from './stranded-directories.js';

/** A way to go on without lost volumes. `action` completes "to …", and does not change with the time. */
export interface RecoveryOption {
  action: string;
  command: string;
  /** That it promotes. */
  copy?: VolumeCopy;
}

/** Finds the commands that recover a lost group. Each runs as it is: it first removes the placement constraints that its target fails. */
export class RecoveryOptions {
  /** The newest that is on a node which takes tasks. */
  readonly copy: VolumeCopy | undefined;
  /** The node is up and has the volumes, without their data. */
  readonly isEmptied: boolean;
  readonly #services: Service[];
  /** The nodes that could take the volumes, the best first. */
  readonly #targets: Node[];

  /** `isVisible`: whether the reader may learn the names of a stack's objects. */
  constructor(
    private readonly view: View,
    private readonly lost: LostGroup,
    private readonly isVisible = (_stack: string) => true,
  ) {
    const { node, group, names, cause } = lost;
    this.isEmptied = cause === 'missing' && names.every((name) => view.volumeOn(node.ID, name)?.IsMissing === false);
    this.#services = [...new Set(group.uses.flatMap((use) => view.byName('Service', use.ServiceName) ?? []))];
    const isFree = ({ ID }: Node) =>
      ID === node.ID || group.names.every((name) => view.volumeOn(ID, name)?.IsGivenUp !== false);
    const rank = (one: Node) =>
      this.#services.flatMap((service) => constraintFlags(service, one)).length +
      Number(nodeDisplayName(one) !== nodeDisplayName(node));
    const others = [...view.list('Node')].filter((one) => isSchedulable(one) && isFree(one));
    this.#targets = [...(cause === 'missing' ? [node] : []), ...others.sort((a, b) => rank(a) - rank(b))];
    const copies = names
      .flatMap((name) => copiesOfVolume(view, node.ID, name))
      .filter(({ Size }) => Size > 0 || !this.isEmptied)
      .filter((copy) => copy.Purpose === 'standby' || isCopyReported(view, copy, copy.NodeID));
    this.copy = [...copies.filter((copy) => isStandbyOf(copy, node)), ...copies].find(
      ({ NodeID, Stack }) => isVisible(Stack) && this.#targets.some(({ ID }) => ID === NodeID),
    );
  }

  /** Promote, then restore; but the backup comes before a copy that may be incomplete, or whose data the owner may have rejected. */
  withData(): RecoveryOption[] {
    const { view, lost, copy } = this;
    const records = lost.names
      .flatMap((name) => backupsOfVolume(view, lost.node.ID, name))
      .filter(({ Stack }) => this.isVisible(Stack));
    const record = records.find(({ LastGood }) => LastGood?.Command.length === 0) ?? records[0];
    const options = [copy && this.#promote(copy), record && this.#restore(record)].flatMap((one) =>
      one ? this.#afterPowerOff(one) : [],
    );
    const isOfFormerNode = copy && isCompleteStandby(copy) && rejoinedNodes(view).get(copy.SourceNodeID) === lost.node;
    return copy && !isStandbyOf(copy, lost.node) && !isOfFormerNode ? options.reverse() : options;
  }

  startEmpty(service: Service): RecoveryOption {
    const action = `start with an empty volume${this.lost.cause === 'missing' ? '' : ' elsewhere'}`;
    return this.#afterPowerOff({ action, command: this.#giveUp(service, this.#targets[0]) });
  }

  /** Promotions, and the successors of a sole writer, need to know that the old task has stopped. */
  #afterPowerOff(option: RecoveryOption): RecoveryOption {
    const { view, lost } = this;
    if (unconfirmedWriters(view, lost.node.ID, lost.group.uses).length === 0) return option;
    const isAwaited = (task: Task) =>
      lost.group.uses.some((use) => use.ServiceName === task.ServiceName) && isLostWriter(view, task);
    if (!option.copy && ![...view.tasksOfNode(lost.node.ID)].some(isAwaited)) return option;
    return {
      ...option,
      action: `${option.action} once you have powered off ${nodeDisplayName(lost.node)}`,
      command: `${powerOffCommand(view, lost.node)} && ${option.command}`,
    };
  }

  /** Pins the service to that node, where it uses whatever is at the paths of its host directories. */
  startOn(service: Service, target: Node): string {
    return this.#giveUp(service, target, '--constraint-add', `node.hostname==${target.Description?.Hostname}`);
  }

  /** The services that share the volumes follow this one. */
  #giveUp(service: Service, target: Node | undefined, ...more: string[]): string {
    const others = this.#services.filter(({ ID }) => ID !== service.ID);
    const flags = [...constraintFlags(service, target), ...more, '--start-empty'];
    return [...this.#constraintUpdates(others, target), shoal('service update', ...flags, service.Spec!.Name)].join(
      ' && ',
    );
  }

  #constraintUpdates(services: readonly Service[], target: Node | undefined): string[] {
    return services.flatMap((service) => {
      const flags = this.isVisible(stackOf(service)) ? constraintFlags(service, target) : [];
      return flags.length === 0 ? [] : shoal('service update --detach', ...flags, service.Spec!.Name);
    });
  }

  #promote(copy: VolumeCopy): RecoveryOption {
    const { view, lost } = this;
    const [name, target] = [
      lost.names.find((one) => volumeNamesOf(copy).includes(one))!,
      view.get('Node', copy.NodeID)!,
    ];
    // Without --copy the command refuses once the volume is back.
    const flags =
      !this.isEmptied && copiesToContinueFrom(view, lost.node.ID, name)[0]?.ID === copy.ID ? [] : ['--copy', copy.ID];
    return {
      ...this.#onto(
        target,
        'continue from the copy',
        shoal('volume promote', ...flags, ...this.#volumeArguments(name, !isStandbyOf(copy, lost.node))),
      ),
      copy,
    };
  }

  #restore(record: VolumeBackup): RecoveryOption | undefined {
    const { LastGood: run, Location, Volumes, ServiceName } = record;
    const repository = run?.Repository?.Location ?? Location;
    const flags = repository === Location ? [] : this.#repositoryFlags(run!.Repository!);
    if (flags === undefined) return undefined;
    const [target] = this.#targets;
    const name = this.#oldest(this.lost.names.filter((one) => Volumes.includes(one)));
    let source = run
      ? `the newest backup (last recorded: ${shortTime(run.StartedAt)})`
      : 'a backup, if the repository has one (none is recorded)';
    if (target === undefined) source += ', once a node has joined that can take it';
    else if (isFolder(repository) && target.ID !== this.lost.node.ID) {
      flags.push('--node', nodeReference(this.view, target));
      source += `, once ${nodeDisplayName(target)} has the directory ${repository}`;
    }
    const command = (...mode: string[]) => shoal('volume restore', ...mode, ...flags, ...this.#volumeArguments(name));
    const dump = run?.Command ?? backupLabels.command.read(this.view.byName('Service', ServiceName)?.Spec?.Labels);
    if (!dump?.length) return this.#onto(target, `restore ${source}`, command('--force'));
    return {
      action: `get the dump that you load after starting empty, from ${source}`,
      command: command('--as', `${name}-dump`),
    };
  }

  /** A service may have gained the others since its last backup. */
  #oldest(names: string[]): string {
    const createdAt = (name: string) => this.view.volumeOn(this.lost.node.ID, name)?.CreatedAt ?? '';
    return names.sort((a, b) => compareCodeUnits(createdAt(a), createdAt(b)))[0]!;
  }

  /** Undefined if a secret is gone, or is not the reader's. */
  #repositoryFlags({ Location, PasswordSecretID, CredentialsSecretID }: BackupRepository): string[] | undefined {
    const [password, credentials] = [PasswordSecretID, CredentialsSecretID]
      .map((id) => this.view.get('Secret', id))
      .map((secret) => secret && this.isVisible(stackOf(secret)) && secret.Spec?.Name);
    if (!password || (CredentialsSecretID && !credentials)) return undefined;
    return [
      '--repository',
      Location,
      '--password-secret',
      password,
      ...(credentials ? ['--credentials-secret', credentials] : []),
    ];
  }

  #volumeArguments(name: string, needsSource = false): string[] {
    return needsSource || [...this.view.volumesNamed(name)].length > 1
      ? ['--from', nodeReference(this.view, this.lost.node), name]
      : [name];
  }

  #onto(target: Node | undefined, action: string, command: string): RecoveryOption {
    const updates = this.#constraintUpdates(this.#services, target);
    const { view, lost } = this;
    const stranded = (target?.ID === lost.node.ID ? [] : strandedDirectories(view, lost.node.ID, lost.group)).filter(
      ({ serviceName }) => this.#services.some((one) => one.Spec?.Name === serviceName && this.isVisible(stackOf(one))),
    );
    const paths = [...new Set(stranded.flatMap(({ path, isSaved }) => (isSaved ? [] : path)))];
    const without = paths.length > 0 ? `, without the data in ${joinedNames(paths, 'and')}` : '';
    const steps = stranded.map(({ path, serviceName, isSaved }) =>
      isSaved ? pathRestoreCommand(view, path, lost.node, target) : unpinCommand(view, serviceName),
    );
    updates.push(...new Set(steps));
    const isPartial = this.lost.names.length < this.lost.group.names.length;
    return {
      action: `${action}${without}${isPartial ? ", which also rolls back the task's other volumes" : ''}`,
      command: [...updates, command].join(' && '),
    };
  }
}

/** A standby that is known to be complete, also if it has become `outdated` by the loss of its source. */
const isCompleteStandby = (copy: VolumeCopy) => copy.HeirNodeID === '' && isComplete(copy);

const isStandbyOf = (copy: VolumeCopy, { ID }: Node) => copy.SourceNodeID === ID && isCompleteStandby(copy);

/** A rollback or a deployment may bring back a constraint that a recovery has removed. */
export function constraintAdvice(
  service: Service,
  holder: Node | undefined,
  isOthersData: boolean,
): string | undefined {
  const flags = constraintFlags(service, holder);
  if (flags.length === 0) return undefined;
  const update = (...words: string[]) => shoal('service update', ...words, service.Spec!.Name);
  const empty = isOthersData ? update('--volume-placement', 'ignore') : update('--start-empty');
  return `to run where the data is: ${update('--detach', ...flags)}; to start with an empty volume elsewhere: ${empty}`;
}

function constraintFlags({ Spec }: Service, target: Node | undefined): string[] {
  const unmet = target === undefined ? [] : unmetConstraints(target, Spec?.TaskTemplate);
  return unmet.flatMap((constraint) => ['--constraint-rm', constraint]);
}

function shoal(subcommand: string, ...words: string[]): string {
  return ['shoal', subcommand, ...words.map((word) => (/^[\w./:@=-]+$/.test(word) ? word : quoteShellWord(word)))].join(
    ' ',
  );
}
