import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { ObjectPreview } from '../../../src/features/stacks/cli/apply/preview.js';
import { isUpdating } from '../../../src/manager/reconcile/policy.js';
import { namedMountsOf } from '../../../src/manager/volumes/task-volumes.js';
import { hasReason } from '../../../src/model/reasons/reasons.js';
import { namespaceService } from '../../../src/model/service/container-options/shared-namespaces.js';
import { dependenciesOf } from '../../../src/model/service/depends-on.js';
import { volumePlacementOf } from '../../../src/model/service/local-volumes.js';
import { slotKey } from '../../../src/model/task/task-names.js';
import { isFinal, stateOrder } from '../../../src/model/task/task-states.js';
import type { Service, Task } from '../../../src/model/types.js';
import type { Commit } from '../../../src/store/view.js';
import { type CliResult, cli } from '../cli.js';
import type { StackCluster } from './stack-cluster.js';

const kinds = ['Network', 'Secret', 'Config', 'Service'] as const;

/** What a deployment does, in sorted lines such as `update service shop_web` and `start shop_web.1`. */
export interface Effects {
  objects: string[];
  tasks: string[];
  /** Tasks that start while the one before them still runs. */
  overlaps: string[];
  /** Where tasks start: `shop_web.1 on second`. */
  places: string[];
  /** With the reason for a refusal. */
  warnings: string[];
}

type Outcome = Effects & { isRefused: boolean; previews: ObjectPreview[] };

/** Deploys the stack `shop`, and holds each deployment against its dry run. */
export class CheckedDeployer {
  readonly file: string;

  constructor(readonly cluster: StackCluster) {
    this.file = join(cluster.api.folder, 'compose.yml');
  }

  write(files: Readonly<Record<string, string>>): void {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(this.cluster.api.folder, name), text);
  }

  shoal(...args: string[]): Promise<CliResult> {
    return cli(this.cluster, args, { folder: this.cluster.api.folder });
  }

  /** Throws unless what happens is what was announced. */
  deploy(...flags: string[]): Promise<Outcome> {
    return this.#check(['stack', 'deploy', '--detach', '-c', this.file, ...flags, 'shop']);
  }

  rollBack(...flags: string[]): Promise<Outcome> {
    return this.#check(['stack', 'rollback', '--detach', ...flags, 'shop']);
  }

  async #check(command: readonly string[]): Promise<Outcome> {
    const { store } = this.cluster;
    const { index } = store;
    const dryRun = await this.shoal(...command, '--dry-run=json');
    assert.equal(store.index, index, 'the dry run changed something');
    const previews: ObjectPreview[] = dryRun.code === 0 ? JSON.parse(dryRun.out) : [];
    const waiting = new Set([...store.list('Task')].filter(isWaiting).map(({ ServiceName }) => ServiceName));
    const running = [...store.list('Task')].filter(({ Status }) => Status?.State === 'running');
    const recorder = new Recorder(this.cluster);
    const real = await this.shoal(...command);
    assert.ok(recorder.entries <= 1, `it took ${recorder.entries} entries`);
    assert.equal(real.code, dryRun.code, `${dryRun.err}\n${real.err}`);
    if (real.code !== 0) assert.equal(store.index, index, `changed something before it was refused: ${real.err}`);
    this.cluster.settle();
    const happened = { ...recorder.finish(), warnings: linesOf(real.err).sort() };
    const announced = announcedEffects(previews, dryRun.err);
    // A dry run assumes that a running job takes long, and so announces a stop that its end may forestall.
    const completed = running.filter(({ ID }) => store.get('Task', ID)?.Status?.State === 'complete');
    announced.tasks = without(
      announced.tasks,
      completed.map((task) => `stop ${nameOf(task)}`),
    );
    const [said, done] = [announced, happened].map((one) => [
      ...one.objects,
      ...this.#withoutRaces(one, waiting),
      ...one.warnings,
    ]);
    const [onlySaid, onlyDone] = [without(said!, done!), without(done!, said!)];
    assert.ok(onlySaid.length + onlyDone.length === 0, `announced only: ${onlySaid}\nhappened only: ${onlyDone}`);
    return { ...happened, isRefused: real.code !== 0, previews };
  }

  /**
   * A new task that shares the namespaces of a service which is being updated joins the task that runs at that moment, and is replaced with it: time
   * decides how often. Of a service that is changed together with that one, only the slots that are concerned are compared. If it is unchanged and
   * had a task `waiting`, time decides whether that starts at all: a job that it depends on may end before or after the other service's gap. Nodes are compared
   * where all tasks are placed at once: else a choice depends on which other tasks have ended.
   */
  #withoutRaces({ objects, tasks, overlaps, places }: Effects, waiting: ReadonlySet<string>): string[] {
    const waitsForOthers = ({ Spec }: Service) =>
      dependenciesOf(Spec!.Labels).length > 0 || namespaceService(Spec!.Labels) !== undefined;
    const isAtOnce = !tasks.some((line) => line.startsWith('stop ')) && !this.cluster.services().some(waitsForOthers);
    const rivals = isAtOnce ? [] : this.#rivalsForResources();
    const undecided = this.#racingWithVolumeReport(objects);
    const slots = new Set<string>();
    const winners = new Set<string>();
    const certain = [...tasks, ...overlaps].filter((line) => {
      const [, slot = '', name = ''] = /^\w+ (([^.]*)(?:\.\w+)?)$/.exec(line) ?? [];
      if (undecided.includes(name)) return false;
      if (rivals.includes(name) && slot !== name && !tasks.includes(`stop ${slot}`)) {
        if (line.startsWith('start ')) winners.add(slot);
        return false;
      }
      const { Spec, PreviousSpec, CanaryStatus } = this.cluster.store.byName('Service', name) ?? {};
      const labels = Spec?.Labels ?? {};
      // Until canaries are promoted, added replicas have the previous spec.
      const shared = [labels, (CanaryStatus && PreviousSpec?.Labels) || {}].map((one) => namespaceService(one));
      const losesNamespaces = tasks.some((one) => shared.some((other) => one.startsWith(`stop ${other}.`)));
      if (!losesNamespaces) return true;
      const isChanged = objects.some((one) => one.endsWith(` ${name}`));
      if (!isChanged && waiting.has(name) && dependenciesOf(labels).length > 0) return false;
      if (slot !== name) slots.add(isChanged ? `change ${slot}` : line);
      return slot === name;
    });
    return [...certain, ...slots, `${winners.size} get the last resources`, ...(isAtOnce ? places : [])];
  }

  /**
   * A dry run gets no reports of volumes, and time decides whether one comes before a new sidecar has its node. That matters if a service which ignores
   * the volume's location creates it, or if another replica takes the only external one. Returns such sidecars, and the services that may follow them.
   */
  #racingWithVolumeReport(objects: readonly string[]): string[] {
    const changed = this.cluster.services().filter(({ Spec }) => objects.some((one) => one.endsWith(` ${Spec!.Name}`)));
    const volumesOf = ({ Spec }: Service) => namedMountsOf(Spec!.TaskTemplate).map(({ Source }) => Source);
    const ignores = ({ Spec }: Service) => volumePlacementOf(Spec!.Labels) === 'ignore';
    const created = changed.filter(ignores).flatMap(volumesOf);
    const isRacing = (service: Service) =>
      (!ignores(service) && volumesOf(service).some((name) => created.includes(name))) ||
      [...this.cluster.store.tasksOfService(service.ID)].some(({ Status }) => hasReason(Status, 'volume-external'));
    return changed.filter(isRacing).flatMap(({ Spec }) => {
      const joined = namespaceService(Spec!.Labels);
      return joined === undefined ? [] : [Spec!.Name, joined];
    });
  }

  /**
   * The services that reserve as much as a task of another one, which waits for resources. The task that is free to start first gets the last of them,
   * so only the number of added tasks is certain.
   */
  #rivalsForResources(): string[] {
    const all = [...this.cluster.store.list('Task')].filter(isWanted);
    const losers = all.filter((task) => isWaiting(task) && hasReason(task.Status, 'resources'));
    const areRivals = (one: Task, other: Task) =>
      one.ServiceID !== other.ServiceID &&
      isDeepStrictEqual(one.Spec?.Resources?.Reservations, other.Spec?.Resources?.Reservations);
    return losers.flatMap((loser) =>
      all.flatMap((task) => (areRivals(loser, task) ? [loser.ServiceName, task.ServiceName] : [])),
    );
  }

  /** Throws if the deployment announces or writes anything. */
  async deployUnchanged(...flags: string[]): Promise<void> {
    const commits: Commit[] = [];
    const stopWatching = this.cluster.store.watch((commit) => commits.push(commit));
    const { previews, isRefused, warnings } = await this.deploy(...flags).finally(stopWatching);
    assert.ok(!isRefused, warnings.join('\n'));
    assert.deepEqual(
      previews.map(({ action, name, preview, changes = preview?.Changes }) => ({ action, name, changes })),
      [],
    );
    assert.ok(commits.every(isOfReleaseWatch), 'something was written');
  }
}

/** The watch of an earlier release is periodic, and stores its progress whenever time passes. */
function isOfReleaseWatch({ origin, changes }: Commit): boolean {
  const apartFromRelease = (one: unknown) => {
    const { Release, BackgroundWrites, Version, UpdatedAt, ...rest } = one as Service;
    return rest;
  };
  return (
    origin === 'reconcile' &&
    changes.every(
      ({ kind, before, after }) =>
        kind === 'Service' &&
        (before as Service | undefined)?.Release?.State === 'open' &&
        after !== undefined &&
        isDeepStrictEqual(apartFromRelease(before), apartFromRelease(after)),
    )
  );
}

const linesOf = (text: string) => text.split('\n').filter((line) => line !== '');

/** Each of `others` takes one line away. */
function without(lines: readonly string[], others: readonly string[]): string[] {
  const left = [...lines];
  for (const line of others) if (left.includes(line)) left.splice(left.indexOf(line), 1);
  return left;
}

function announcedEffects(previews: readonly ObjectPreview[], err: string): Effects {
  const effects: Effects = { objects: [], tasks: [], overlaps: [], places: [], warnings: linesOf(err) };
  for (const { kind, name, action, preview, warnings = preview?.Warnings ?? [] } of previews) {
    if (action !== 'affect') effects.objects.push(`${action} ${kind} ${name}`);
    // Those about an update that would not end are no part of an answer.
    for (const warning of warnings) {
      if (/^the update of \S+ would /.test(warning)) effects.tasks.push(`unfinished ${name}`);
      else effects.warnings.push(warning);
    }
    const rows = preview?.Tasks ?? [];
    const kept = new Set(rows.filter(({ Action }) => Action === 'keep').map(({ Name }) => Name));
    for (const { Name, Action, FromNodeID, ToNodeID, Step, Order } of rows) {
      if (Action === 'keep') continue;
      const isBesideKept = Action === 'start' && kept.has(Name); // a canary that waits for its promotion
      if (FromNodeID) effects.tasks.push(`stop ${Name}`);
      if (ToNodeID && Action !== 'wait') effects.tasks.push(`start ${Name}`);
      if (ToNodeID && Action !== 'wait') effects.places.push(`${Name} on ${ToNodeID}`);
      if (Order === 'start-first' || isBesideKept) effects.overlaps.push(`overlap ${Name}`);
      if (Action === 'wait' && Step) effects.tasks.push(`wait ${Name}`);
    }
  }
  for (const lines of Object.values(effects)) lines.sort();
  return effects;
}

/** Finds out from the store alone what happens from now on. */
class Recorder {
  /** That requests have caused. */
  entries = 0;
  /** Kind and name of each object, by ID. */
  readonly #before: ReadonlyMap<string, string>;
  readonly #written = new Set<string>();
  /** Services that were written, or whose tasks were. */
  readonly #concerned = new Set<string | undefined>();
  readonly #created = new Set<string>();
  readonly #tasks: string[] = [];
  readonly #overlaps: string[] = [];
  readonly #places: string[] = [];
  readonly #stopWatching: () => void;

  constructor(private readonly cluster: StackCluster) {
    this.#before = this.#objects();
    this.#stopWatching = cluster.store.watch((commit) => this.#record(commit));
  }

  #objects(): Map<string, string> {
    const { store } = this.cluster;
    return new Map(
      kinds.flatMap((kind) =>
        [...store.list(kind)].map(({ ID, Spec }) => [ID, `${kind.toLowerCase()} ${Spec?.Name}`] as const),
      ),
    );
  }

  #record({ changes, origin }: Commit): void {
    if (origin === 'api') this.entries++;
    for (const { kind, id, before, after } of changes) {
      if (origin === 'api') for (const set of [this.#written, this.#concerned]) set.add(id);
      if (kind !== 'Task') continue;
      const [was, is] = [before, after] as (Task | undefined)[];
      if (was === undefined) this.#created.add(id);
      if (was?.DesiredState !== is?.DesiredState && (isWanted(was) || isWanted(is)))
        this.#concerned.add((is ?? was)?.ServiceID);
      if (is?.Status?.State === 'running' && was?.Status?.State !== 'running') this.#recordStart(is);
      if (was?.Status?.State === 'running' && isWanted(was) && !isWanted(is)) this.#tasks.push(`stop ${nameOf(was)}`);
    }
  }

  #recordStart(task: Task): void {
    const name = nameOf(task);
    this.#tasks.push(`start ${name}`);
    this.#places.push(`${name} on ${task.NodeID}`);
    const isBeside = (other: Task) =>
      other.ID !== task.ID && nameOf(other) === name && other.Status?.State === 'running';
    if ([...this.cluster.store.tasksOfService(task.ServiceID)].some(isBeside)) this.#overlaps.push(`overlap ${name}`);
  }

  finish(): Omit<Effects, 'warnings'> {
    this.#stopWatching();
    const { store } = this.cluster;
    const after = this.#objects();
    const [namesBefore, namesAfter] = [new Set(this.#before.values()), new Set(after.values())];
    const objects: string[] = [];
    for (const [id, name] of after) {
      if (this.#before.has(id)) {
        // A rollback gives an earlier version of a secret or config its name again.
        const hasName = this.#before.get(id) === name || !/\.\d+$/.test(name);
        if (this.#written.has(id) && hasName) objects.push(`update ${name}`);
      } else if (!namesBefore.has(name)) objects.push(`create ${name}`);
      // New content of a secret or config is a new object with its name.
      else objects.push(`${name.startsWith('service') ? 'replace' : 'update'} ${name}`);
    }
    for (const [id, name] of this.#before) if (!after.has(id) && !namesAfter.has(name)) objects.push(`remove ${name}`);
    const waiting = [...this.#created].flatMap((id) => store.get('Task', id) ?? []).filter(isWaiting);
    const unfinished = this.cluster
      .services()
      .filter(({ ID, UpdateStatus }) => isUpdating(UpdateStatus) && this.#concerned.has(ID));
    const tasks = [
      ...this.#tasks,
      ...waiting.map((task) => `wait ${nameOf(task)}`),
      ...unfinished.map(({ Spec }) => `unfinished ${Spec?.Name}`),
    ];
    return { objects: objects.sort(), tasks: tasks.sort(), overlaps: this.#overlaps, places: this.#places };
  }
}

const nameOf = (task: Task) => `${task.ServiceName}.${slotKey(task)}`;
const isWanted = (task: Task | undefined) =>
  task !== undefined && stateOrder(task.DesiredState) < stateOrder('shutdown');
const isWaiting = (task: Task) =>
  isWanted(task) && task.Status?.State !== 'running' && !isFinal(task.Status?.State ?? '');
