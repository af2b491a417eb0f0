import assert from 'node:assert/strict';
import type { ServiceSpecInit } from '../../../../src/model/types.js';
import type { View } from '../../../../src/store/view.js';
import { callApi } from '../features/api-calls.js';
import type { Host } from '../hosts/host.js';
import { ScriptedScenario } from '../scripted-scenario.js';
import { unsettled } from './unsettled.js';

/** What all scenarios with the data of volumes do alike. */
export abstract class DataScenario extends ScriptedScenario {
  /** What has happened lately, for messages. */
  protected story = 'the creation';

  protected get view(): View {
    return this.cluster.leader!.view!;
  }

  protected check(_view: View): void {}

  protected tell(what: string): void {
    this.cluster.trace.add(what);
    if (process.env.SIMULATION_LOG !== undefined) console.log(Math.round(this.world.now_ms), '***', what);
  }

  protected hostOf(nodeID: string): Host {
    return this.cluster.hosts.find((host) => host.nodeID === nodeID)!;
  }

  protected async settle(): Promise<void> {
    const deadline_ms = this.world.now_ms + 180_000;
    // Twice in a row: what a node has to tell of its absence may be under way.
    for (let calm = 0; calm < 2;) {
      await this.pass(400);
      const lack = unsettled(this.cluster);
      calm = lack === undefined ? calm + 1 : 0;
      assert.ok(this.world.now_ms < deadline_ms || lack === undefined, `after ${this.story}: ${lack}`);
    }
  }

  protected async activate(): Promise<void> {
    const isClosed = ({ nodeID }: Host) => (this.view.get('Node', nodeID)?.Spec?.Availability ?? 'active') !== 'active';
    const closed = this.cluster.hosts.filter(isClosed);
    if (closed.length > 0) await this.setAvailability(closed, 'active');
  }

  protected update(name: string): Promise<void> {
    const template = this.stored(name).Spec!.TaskTemplate!;
    return this.request(name, { TaskTemplate: { ...template, ForceUpdate: template.ForceUpdate + 1 } });
  }

  /** As the command does, it reads the service again if that has changed meanwhile. */
  protected async request(name: string, changed: ServiceSpecInit, query = ''): Promise<void> {
    const { ID, Version, Spec } = this.stored(name);
    try {
      await this.call('POST', `/services/${ID}/update?version=${Version!.Index}${query}`, { ...Spec, ...changed });
    } catch (error) {
      if (!/out of sequence/.test(String(error))) throw error;
      await this.request(name, changed, query);
    }
  }

  /** Through the API's handler on the leader. */
  protected call(method: string, path: string, body?: unknown): Promise<unknown> {
    return this.complete(callApi(this.world, this.cluster.leader!, method, path, body));
  }

  protected async complete<T>(work: Promise<T>, limit_ms = 10_000): Promise<T> {
    let hasEnded = false;
    const note = () => (hasEnded = true);
    work.then(note, note);
    await this.pass(limit_ms, () => hasEnded);
    assert.ok(hasEnded, 'a request got no answer');
    return work;
  }
}
