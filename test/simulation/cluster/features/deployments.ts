import assert from 'node:assert/strict';
import { isImageUpdate } from '../../../../src/features/stacks/history/summary.js';
import type { Service } from '../../../../src/model/types.js';
import type { Commit, View } from '../../../../src/store/view.js';
import type { World } from '../../world.js';
import type { CommandResult } from './command-line.js';
import type { DrawnStack } from './drawn-stack.js';
import { isRollbackAfterFailure } from './promises/own-writes.js';
import { isJob, isPaused, isScheduled, namedVersionOf, versionOf } from './versions.js';

interface Write {
  index: number;
  before: Service | undefined;
  after: Service | undefined;
}

const deploymentsOfUsers = (view: View) =>
  [...view.list('Deployment')].filter((one) => !isImageUpdate(one)).sort((a, b) => a.Number - b.Number);

/** What compose.md promises of deployments, and of deploying again. */
export class Deployments {
  /** By name: what the file said of a service at its last deployment, unless a user or a rollback has changed it since. */
  private readonly deployed = new Map<string, string>();
  /** What users have written since the last deployment began, and whether the service was what the file says. By name. */
  private readonly writes = new Map<string, Write & { declared: string | undefined }>();

  /** By the number of a deployment: the version that it gave each service. */
  private readonly history = new Map<number, ReadonlyMap<string, string>>();

  note({ changes, origin, index }: Commit): void {
    for (const change of changes) {
      if (change.kind !== 'Service') continue;
      const [before, after] = [change.before, change.after] as (Service | undefined)[];
      const { Name } = (after ?? before)!.Spec!;
      const first = this.writes.get(Name) ?? { index, before, declared: this.deployed.get(Name) };
      if (origin === 'api') this.writes.set(Name, { ...first, after });
      if (origin === 'api' || (before && after && isRollbackAfterFailure(after, before))) this.deployed.delete(Name);
    }
  }

  /** Checks the deployment that `deploy` makes of the stack. */
  async check(stack: DrawnStack, view: () => View, deploy: () => Promise<CommandResult>): Promise<void> {
    await this.checkTransaction(view, new Map(stack.services.map(({ name, image }) => [name, image])), deploy);
    for (const service of stack.services) {
      const text = JSON.stringify(stack.keysOf(service));
      const { before, after, declared } = this.writes.get(service.name) ?? {};
      const must = (holds: boolean, says: string) => assert.ok(holds, `${service.name} breaks "compose: ${says}"`);
      must(before === undefined || before.ID === after?.ID, 'getting or losing a schedule is an update');
      if (before !== undefined && declared === text && !(isJob(before) && !isScheduled(before))) {
        must(isPaused(before), 'a service that is what the file says is left alone');
        must(
          versionOf(after!.PreviousSpec) === versionOf(before.PreviousSpec),
          'it keeps the version that a rollback leads to',
        );
      }
      if (namedVersionOf(versionOf(view().byName('Service', service.name)!.Spec)) === service.image)
        this.deployed.set(service.name, text);
    }
  }

  /** Checks the rollback that `rollBack` makes to one of the deployments that are kept. */
  checkRollback(world: World, view: () => View, rollBack: (to: number) => Promise<CommandResult>): Promise<void> {
    const { Number: to } = world.pick(deploymentsOfUsers(view()))!;
    return this.checkTransaction(view, this.history.get(to)!, () => rollBack(to));
  }

  private async checkTransaction(
    view: () => View,
    versions: ReadonlyMap<string, string>,
    send: () => Promise<CommandResult>,
  ): Promise<void> {
    this.writes.clear();
    const before = new Map([...view().list('Service')].map(({ Spec }) => [Spec!.Name, versionOf(Spec)]));
    const { code, output } = await send();
    assert.equal(code, 0, `the deployment has failed: ${output}`);
    const entries = new Set([...this.writes.values()].map(({ index }) => index));
    assert.ok(
      entries.size <= 1,
      `the entries ${[...entries]} break "compose: all of a deployment is applied, or nothing"`,
    );
    for (const [name, version] of versions) {
      const written = this.writes.get(name)?.after;
      // One that was not written may have been rolled back meanwhile: to that version, or from it.
      const had = written
        ? [versionOf(written.Spec)]
        : [before.get(name), versionOf(view().byName('Service', name)!.Spec)];
      assert.ok(
        had.some((image) => namedVersionOf(image ?? '') === version),
        `${name} breaks "compose: a deployment gives each service its version": ${had[0]}, not ${version}`,
      );
    }
    for (const { ID, Number: number, Outcome } of deploymentsOfUsers(view()).slice(0, -1)) {
      const isOpen = /rolling|comparing|reverting/.test(view().get('Release', ID)?.Phase ?? 'rolling');
      assert.ok(
        isOpen || Outcome?.State !== 'pending',
        `deployment ${number} breaks "compose: the leader records outcomes"`,
      );
    }
    for (const { Number: number } of view().list('Deployment'))
      if (!this.history.has(number)) this.history.set(number, versions);
  }
}
