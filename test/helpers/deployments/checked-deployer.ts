import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { ObjectPreview } from '../../../src/features/stacks/cli/apply/preview.js';
import { isUpdating } from '../../../src/manager/reconcile/policy.js';
import { slotKey } from '../../../src/model/task/task-names.js';
import type { Service, Task } from '../../../src/model/types.js';
import type { Commit } from '../../../src/store/view.js';
import { type CliResult, cli } from '../cli.js';
import { isWanted } from '../wanted-task.js';
import { type Effects, isWaiting } from './effects.js';
import { withoutRaces } from './races.js';
import type { StackCluster } from './stack-cluster.js';

const kinds = ['Network', 'Secret', 'Config', 'Service'] as const;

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
      ...withoutRaces(this.cluster, one, waiting),
      ...one.warnings,
    ]);
    const [onlySaid, onlyDone] = [without(said!, done!), without(done!, said!)];
    assert.ok(onlySaid.length + onlyDone.length === 0, `announced only: ${onlySaid}\nhappened only: ${onlyDone}`);
    return { ...happened, isRefused: real.code !== 0, previews };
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
    const { Release, OpenRelease, BackgroundWrites, Version, UpdatedAt, ...rest } = one as Service;
    return rest;
  };
  return (
    origin === 'reconcile' &&
    changes.every(
      ({ kind, before, after }) =>
        kind === 'Release' ||
        (before !== undefined &&
          after !== undefined &&
          (kind === 'Deployment' ||
            (kind === 'Service' && isDeepStrictEqual(apartFromRelease(before), apartFromRelease(after))))),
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
